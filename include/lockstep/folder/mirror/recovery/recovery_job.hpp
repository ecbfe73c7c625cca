// The entry point of recovery. Blocking: runs on a lane. It can be compiled separately (base/config.hpp).
#pragma once

#include <lockstep/folder/mirror/recovery/committed_changes.hpp>
#include <lockstep/folder/mirror/recovery/disk.hpp>

namespace lockstep::sync {

template <file_system FileSystem>
recovered_disk run_recovery(FileSystem& fs, root_location where, journal_state state, committed_changes changes);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_DISK_JOBS
#include <lockstep/folder/mirror/recovery/recovery.hpp>
#endif
