# The toolchain of deploy/claims/arm64, which makes the sysroot and the folder bin.
get_filename_component(TROUPE_ARM64 ${CMAKE_CURRENT_LIST_DIR}/../../build/claims/arm64 ABSOLUTE)

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_CXX_COMPILER ${TROUPE_ARM64}/bin/g++)
set(CMAKE_SYSROOT ${TROUPE_ARM64}/sysroot)
set(CMAKE_CROSSCOMPILING_EMULATOR ${TROUPE_ARM64}/bin/emulate)

# The ABI notes are about g++ before 10.
set(CMAKE_CXX_FLAGS_INIT -Wno-psabi)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig)
