// Instantiates the scanner, the materialiser and recovery for minimal_file_system.hpp (base/config.hpp).
#include <lockstep/folder/mirror/recovery/recovery.hpp>
#include <lockstep/folder/mirror/scan/scanner.hpp>
#include <lockstep/folder/mirror/write/materialiser.hpp>
#include <lockstep/storage/journal.hpp>

#include <tests/policies/minimal_file_system.hpp>

namespace lockstep::sync {

using disk = testing::minimal_file_system;

template scan_result<disk::directory> run_scan(disk&, scan_request);
template disk_result run_batch(disk&, storage::journal<disk>&, disk_request);
template recovered_disk run_recovery(disk&, root_location, journal_state, committed_changes);

}  // namespace lockstep::sync
