// The simulator's function definitions, for separate compilation. See lockstep/base/config.hpp.
// Those that only a simulated directory needs are in folder/src.hpp.
#pragma once

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#error "define LOCKSTEP_SEPARATE_COMPILATION in the whole program"
#endif

#include <sim/checkers/impl/wal_image.ipp>
#include <sim/commands/history/impl/history_file.ipp>
#include <sim/computer/impl/sim_transport.ipp>
#include <sim/core/impl/determinism.ipp>
#include <sim/core/impl/draw_scenario.ipp>
#include <sim/core/impl/scenario.ipp>
#include <sim/core/impl/scenario_parser.ipp>
#include <sim/disk/impl/disk_inode.ipp>
#include <sim/disk/impl/inode_rights.ipp>
#include <sim/disk/impl/sim_disk.ipp>
#include <sim/disk/impl/sim_disk_descriptors.ipp>
#include <sim/disk/impl/sim_disk_mounts.ipp>
#include <sim/disk/impl/sim_disk_names.ipp>
#include <sim/disk/impl/sim_disk_power.ipp>
#include <sim/disk/impl/sim_file_system.ipp>
#include <sim/faults/impl/call_faults.ipp>
#include <sim/folder/users/impl/rights_edits.ipp>
#include <sim/network/impl/sim_network.ipp>
#include <sim/service/impl/service_runs.ipp>
#include <sim/service/impl/tapped_node.ipp>
#include <sim/trace/impl/messages.ipp>
#include <sim/trace/impl/trace_file.ipp>
#include <sim/user_machine/impl/machine_runs.ipp>
