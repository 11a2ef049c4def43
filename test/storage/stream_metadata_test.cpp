// The entries of a consumer log that are no consumers.
#include "storage/stream_metadata.hpp"

#include <string>

#include "storage/consumer_log.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"

namespace troupe::storage {
namespace {

struct metadata_bench {
  metadata_bench() {
    REQUIRE(files.make_directory("/s"));
    reopen();
  }
  consumer_log& reopen() {
    if (const auto job = log ? log->take_job() : nullptr) REQUIRE(job->run());
    log = std::move(*consumer_log::open(files, "/s", stream_seq{100}));
    return *log;
  }
  void write_each_kind() {
    using enum metadata_kind;
    log->create("C", "{}", 0);
    for (const metadata_kind kind : {config, sources, kept})
      metadata_writer(kind).set_text(*log, "text");
    metadata_writer(sender, "1").set_text(*log, "text");
    for (const metadata_kind kind : {erased, active})
      metadata_writer(kind).put(*log, {stream_seq{7}, 8, 9});
    metadata_writer(redriven, "0").put(*log, {stream_seq{7}, 8, 9});
    metadata_writer(excluded, "C", 5).put(*log, {stream_seq{7}, 8, 9});
    log->create(">later", "", 0);
  }

  memory_file_system files;
  std::unique_ptr<consumer_log> log;
};

} // namespace

TEST_CASE("stream metadata: the names and fields are those of the releases") {
  metadata_bench f;
  f.write_each_kind();
  std::string all;
  for (const stored_consumer& one : f.reopen().take_entries()) {
    all += one.name + "=" + one.config;
    for (const pending_message& m : one.state.pending)
      CHECK(m == pending_message{stream_seq{7}, consumer_seq{9}, 8, 1});
    all.append(one.state.pending.size(), '#') += ' ';
  }
  CHECK(all
        == "C={} >config=text >sources=text >kept=text >sender.1=text >erased=# >active=# "
           ">redriven.0=# >excluded.C=# >later= ");
}

TEST_CASE("stream metadata: a log hands out its consumers apart from it") {
  metadata_bench f;
  f.write_each_kind();
  const log_content content = f.reopen().take_content();
  REQUIRE(content.consumers.size() == 1);
  CHECK(content.consumers[0].name == "C");
  metadata_marks excluded = content.metadata.marks(metadata_kind::excluded).at(0);
  CHECK((excluded.entry.key() == "C" && excluded.entry.created() == 5));
  CHECK((excluded.marks.at(0).value == 8 && excluded.highest_count == 9));
  excluded.entry.remove(*f.log);
  content.metadata.find_text(metadata_kind::sources)->entry.set_text(*f.log, "next");
  const stream_metadata next = f.reopen().take_content().metadata;
  CHECK(next.marks(metadata_kind::excluded).empty());
  CHECK(next.texts(metadata_kind::sources).size() == 1);
  CHECK(next.find_text(metadata_kind::sources)->text == "next");
  CHECK_THROWS(next.texts(metadata_kind::erased));
}

TEST_CASE("stream metadata: each way to new files keeps its own kinds") {
  metadata_bench f;
  f.write_each_kind();
  const std::vector<stored_consumer> entries = f.reopen().take_entries();
  const auto kept_by = [&](stream_passage way) {
    std::string names;
    for (const stored_consumer& one : entries)
      if (outlasts(one, way)) names += one.name;
    return names;
  };
  CHECK(kept_by(stream_passage::scaling) == "C>sources>kept>redriven.0>excluded.C");
  CHECK(kept_by(stream_passage::backup) == "C>sources");
  CHECK(kept_by(stream_passage::import) == "C>sources");
}

} // namespace troupe::storage
