#include "http/function_names.hpp"

#include <cxxabi.h>
#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <map>
#include <memory>

#include "protocol/number_text.hpp"
#include "protocol/text_list.hpp"

namespace troupe::http {

namespace {

using names_by_address = std::map<uintptr_t, std::string>;

/// The program's file in memory; empty when it cannot be read.
class program_file {
public:
  program_file() {
    const int fd = ::open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    struct stat about{};
    if (fd >= 0 && ::fstat(fd, &about) == 0) {
      size_ = static_cast<size_t>(about.st_size);
      at_ = ::mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, fd, 0);
    }
    if (fd >= 0) ::close(fd);
  }
  program_file(const program_file&) = delete;
  program_file& operator=(const program_file&) = delete;
  ~program_file() {
    if (at_ != MAP_FAILED) ::munmap(at_, size_);
  }

  std::string_view part(size_t offset, size_t size) const {
    if (at_ == MAP_FAILED || offset > size_ || size > size_ - offset) return {};
    return {static_cast<const char*>(at_) + offset, size};
  }

private:
  void* at_ = MAP_FAILED;
  size_t size_ = 0;
};

template <class T>
T copy_of(std::string_view bytes) {
  T out{};
  if (bytes.size() >= sizeof out) std::memcpy(&out, bytes.data(), sizeof out);
  return out;
}

/// Where the program was loaded, relative to the addresses of its file.
uintptr_t program_offset() {
  uintptr_t offset = 0;
  ::dl_iterate_phdr(
      [](dl_phdr_info* info, size_t, void* to) {
        *static_cast<uintptr_t*>(to) = info->dlpi_addr;
        return 1; // the program itself comes first
      },
      &offset);
  return offset;
}

std::string readable(const char* symbol) {
  int status = 0;
  const std::unique_ptr<char, void (*)(void*)> text(
      abi::__cxa_demangle(symbol, nullptr, nullptr, &status), std::free);
  return status == 0 && text ? text.get() : symbol;
}

void name_by_table(names_by_address& wanted, std::string_view symbols, const program_file& file,
                   const Elf64_Shdr& strings, uintptr_t offset) {
  const std::string_view texts = file.part(strings.sh_offset, strings.sh_size);
  for (; symbols.size() >= sizeof(Elf64_Sym); symbols.remove_prefix(sizeof(Elf64_Sym))) {
    const auto one = copy_of<Elf64_Sym>(symbols);
    if (ELF64_ST_TYPE(one.st_info) != STT_FUNC || one.st_value == 0 || one.st_name >= texts.size())
      continue;
    const uintptr_t begin = offset + one.st_value;
    for (auto it = wanted.lower_bound(begin); it != wanted.end() && it->first < begin + one.st_size;
         ++it)
      if (it->second.empty() && texts.find('\0', one.st_name) != std::string_view::npos)
        it->second = readable(texts.data() + one.st_name);
  }
}

void name_by_program(names_by_address& wanted) {
  const program_file file;
  const auto head = copy_of<Elf64_Ehdr>(file.part(0, sizeof(Elf64_Ehdr)));
  auto section = [&](size_t i) {
    return copy_of<Elf64_Shdr>(
        file.part(head.e_shoff + i * sizeof(Elf64_Shdr), sizeof(Elf64_Shdr)));
  };
  for (size_t i = 0; i < head.e_shnum; ++i)
    if (const Elf64_Shdr table = section(i); table.sh_type == SHT_SYMTAB)
      name_by_table(wanted, file.part(table.sh_offset, table.sh_size), file, section(table.sh_link),
                    program_offset());
}

void name_by_libraries(names_by_address& wanted) {
  for (auto& [address, name] : wanted) {
    Dl_info found{};
    // NOLINTNEXTLINE: what a profile gives is a number
    if (name.empty() && ::dladdr(reinterpret_cast<void*>(address), &found) != 0 && found.dli_sname)
      name = readable(found.dli_sname);
  }
}

} // namespace

std::string name_addresses(std::string_view addresses) {
  names_by_address wanted;
  while (!addresses.empty()) {
    std::string_view text = take_field(addresses, '+');
    if (text.starts_with("0x")) text.remove_prefix(2);
    if (const auto address = leading_number<uintptr_t>(text, 16)) wanted[*address];
  }
  if (!wanted.empty()) name_by_program(wanted);
  name_by_libraries(wanted);
  std::string out = "num_symbols: 1\n";
  for (auto& [address, name] : wanted) {
    if (name.empty()) continue;
    char digits[16];
    const auto last = std::to_chars(digits, digits + sizeof digits, address, 16).ptr;
    out.append("0x").append(digits, last) += ' ';
    (out += name) += '\n';
  }
  return out;
}

} // namespace troupe::http
