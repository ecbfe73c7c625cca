// The entry point of the scanner. Blocking: runs on a lane. It can be compiled separately (base/config.hpp).
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>

namespace lockstep::sync {

template <file_system FileSystem>
scan_result<typename FileSystem::directory> run_scan(FileSystem& fs, scan_request request);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_DISK_JOBS
#include <lockstep/folder/mirror/scan/scanner.hpp>
#endif
