// Instantiates the scanner, the materialiser and recovery for the file system of mirror_world.hpp (base/config.hpp).
#include <lockstep/folder/mirror/recovery/recovery.hpp>
#include <lockstep/folder/mirror/scan/scanner.hpp>
#include <lockstep/folder/mirror/write/materialiser.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/testing/faulty_file_system.hpp>

#include <tests/mirror/memory_journal.hpp>

namespace lockstep::sync {

using disk = testing::faulty_file_system<os::posix_file_system>;

template scan_result<disk::directory> run_scan(disk&, scan_request);
template disk_result run_batch(disk&, sync_test::memory_journal&, disk_request);
template recovered_disk run_recovery(disk&, root_location, journal_state, committed_changes);

}  // namespace lockstep::sync
