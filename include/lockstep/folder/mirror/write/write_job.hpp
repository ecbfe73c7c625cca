// The entry point of the materialiser. Blocking: runs on a lane. It can be compiled separately (base/config.hpp).
#pragma once

#include <lockstep/folder/mirror/local/disk_types.hpp>

namespace lockstep::sync {

template <file_system FileSystem, class Journal>
disk_result run_batch(FileSystem& fs, Journal& journal, disk_request request);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_DISK_JOBS
#include <lockstep/folder/mirror/write/materialiser.hpp>
#endif
