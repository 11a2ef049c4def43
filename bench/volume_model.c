// A network volume for a loop device: one file in memory, which FUSE serves. volumes.py builds and
// runs this program.
//
// Usage: volume_model /dev/fd/N BYTES, where N is a mounted /dev/fuse whose root is a file.
// The program reads commands from its input, answers each with one line, and ends with its input:
//
//   pace WRITE_NS FLUSH_NS RATE   sets the time of a write and of a flush, and the cap in bytes a
//   second (0: none) cache                         makes writes volatile until a flush that began
//   after their end cut PERCENT SEED              cuts the power: each volatile block survives with
//   that chance, and all requests fail.
//                                 The answer is the number of blocks that were lost
//   on                            brings the power back
//
// One thread does everything. A request waits in a list until it is due, so writes overlap as on a
// real volume.
#define _GNU_SOURCE
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fuse_lowlevel.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

constexpr long long second = 1'000'000'000;
constexpr size_t atomic_block = 4096;
constexpr unsigned queue_depth = 128;

/// A write or a flush. It is first in `waiting`; a volatile write then moves to `cached`.
typedef struct request {
  struct request* next;
  fuse_req_t call;
  long long due;
  /// A write's position among the finished writes. A flush covers the writes up to this position.
  long long number;
  bool is_flush;
  size_t offset, size;
  /// The new bytes while the write waits, and the bytes that it replaced while it is cached.
  char data[];
} request;

static char* image;
static size_t image_size;
static long long write_time, flush_time, max_rate, busy_until, finished_writes;
static bool has_cache, is_off;
static request* waiting; // earliest first
static request* cached;  // newest first

static long long now() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * second + time.tv_nsec;
}

static request* enqueue(fuse_req_t call, long long due, size_t size) {
  request* added = malloc(sizeof(request) + size);
  if (!added) abort();
  request** place = &waiting;
  while (*place && (*place)->due <= due)
    place = &(*place)->next;
  *added = (request){.next = *place, .call = call, .due = due, .size = size};
  return *place = added;
}

/// Exchanges the data of a write with the image, which applies the write or takes it back.
static void exchange(request* write) {
  char* restrict ours = write->data;
  char* restrict theirs = image + write->offset;
  for (size_t i = 0, size = write->size; i < size; ++i) {
    const char byte = ours[i];
    ours[i] = theirs[i];
    theirs[i] = byte;
  }
}

static void apply(request* write) {
  exchange(write);
  write->number = ++finished_writes;
  if (!has_cache) {
    free(write);
    return;
  }
  write->next = cached;
  cached = write;
}

static void make_durable(long long last_number) {
  request** place = &cached;
  while (*place && (*place)->number > last_number)
    place = &(*place)->next;
  while (*place) {
    request* write = *place;
    *place = write->next;
    free(write);
  }
}

/// Answers the earliest request. Without power it fails, though a write may still reach the image.
static void finish_first() {
  request* first = waiting;
  waiting = first->next;
  if (is_off || first->is_flush) fuse_reply_err(first->call, is_off ? EIO : 0);
  else fuse_reply_write(first->call, first->size);
  if (!first->is_flush) {
    apply(first);
    return;
  }
  if (!is_off) make_durable(first->number);
  free(first);
}

/// Takes back all volatile writes, and repeats a random part of their blocks in the old order.
/// Returns the lost blocks.
static long long cut_power(long long surviving_percent, long long seed) {
  is_off = true;
  while (waiting)
    finish_first();
  request* oldest = nullptr;
  while (cached) {
    request* write = cached;
    cached = write->next;
    exchange(write);
    write->next = oldest;
    oldest = write;
  }
  srand48(seed);
  long long lost = 0;
  while (oldest) {
    request* write = oldest;
    oldest = write->next;
    for (size_t done = 0, size; done < write->size; done += size) {
      size = atomic_block - (write->offset + done) % atomic_block;
      if (size > write->size - done) size = write->size - done;
      if (lrand48() % 100 < surviving_percent)
        memcpy(image + write->offset + done, write->data + done, size);
      else ++lost;
    }
    free(write);
  }
  return lost;
}

static void on_init(void*, struct fuse_conn_info* connection) {
  connection->max_background = queue_depth;
  connection->congestion_threshold = queue_depth;
}

static void on_getattr(fuse_req_t call, fuse_ino_t inode, struct fuse_file_info*) {
  fuse_reply_attr(
      call,
      &(struct stat){
          .st_ino = inode, .st_mode = S_IFREG | 0600, .st_nlink = 1, .st_size = (off_t)image_size},
      1e6);
}

/// Returns whether the request has failed because the power is off or its range is outside of the
/// image.
static bool refuse(fuse_req_t call, size_t size, off_t offset) {
  if (!is_off && (size_t)offset + size <= image_size) return false;
  fuse_reply_err(call, EIO);
  return true;
}

static void on_read(fuse_req_t call, fuse_ino_t, size_t size, off_t offset,
                    struct fuse_file_info*) {
  if (!refuse(call, size, offset)) fuse_reply_buf(call, image + offset, size);
}

static void on_write(fuse_req_t call, fuse_ino_t, const char* data, size_t size, off_t offset,
                     struct fuse_file_info*) {
  if (refuse(call, size, offset)) return;
  const long long arrival = now();
  if (!max_rate || busy_until < arrival) busy_until = arrival;
  if (max_rate) busy_until += (long long)size * second / max_rate;
  request* write = enqueue(call, busy_until + write_time, size);
  write->offset = (size_t)offset;
  memcpy(write->data, data, size);
}

/// The loop device turns each flush into an fsync of its file.
static void on_fsync(fuse_req_t call, fuse_ino_t, int, struct fuse_file_info*) {
  if (refuse(call, 0, 0)) return;
  request* flush = enqueue(call, now() + flush_time, 0);
  flush->is_flush = true;
  flush->number = finished_writes;
}

/// Runs one command. Returns false at the end of the input.
static bool obey() {
  char line[200];
  long long percent, seed, answer = 0;
  if (!fgets(line, sizeof line, stdin)) return false;
  if (!strcmp(line, "cache\n")) has_cache = true;
  else if (!strcmp(line, "on\n")) is_off = false;
  else if (sscanf(line, "cut %lld %lld", &percent, &seed) == 2) answer = cut_power(percent, seed);
  else if (sscanf(line, "pace %lld %lld %lld", &write_time, &flush_time, &max_rate) != 3)
    return false;
  return dprintf(STDOUT_FILENO, "%lld\n", answer) > 0;
}

int main(int count, char** words) {
  if (count != 3) return 2;
  image_size = strtoull(words[2], nullptr, 10);
  image = mmap(nullptr, image_size, PROT_READ | PROT_WRITE,
               MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  const struct fuse_lowlevel_ops calls = {.init = on_init,
                                          .getattr = on_getattr,
                                          .read = on_read,
                                          .write = on_write,
                                          .fsync = on_fsync};
  struct fuse_args arguments = FUSE_ARGS_INIT(1, words);
  struct fuse_session* session = fuse_session_new(&arguments, &calls, sizeof calls, nullptr);
  if (image == MAP_FAILED || !session || fuse_session_mount(session, words[1])) return 1;
  struct fuse_buf buffer = {};
  struct pollfd inputs[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                            {.fd = fuse_session_fd(session), .events = POLLIN}};
  while (true) {
    const long long time = now();
    while (waiting && waiting->due <= time)
      finish_first();
    const long long wait = waiting ? waiting->due - time : second;
    if (ppoll(inputs, 2, &(struct timespec){wait / second, wait % second}, nullptr) <= 0) continue;
    if (inputs[0].revents && !obey()) return 0;
    if (!inputs[1].revents) continue;
    const int received = fuse_session_receive_buf(session, &buffer);
    if (received > 0) fuse_session_process_buf(session, &buffer);
    else if (received != -EINTR) return 0;
  }
}
