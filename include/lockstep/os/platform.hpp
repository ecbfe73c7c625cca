// Selects between Linux's own calls and plain POSIX (docs/installing.md).
//
// With LOCKSTEP_PORTABLE, the standard policies have os::portable_file_system and no watcher. That serves `cluster`,
// but not `shared_folder`. On Linux, define the macro in all translation units of a program, or in none.
#pragma once

#if !defined(__linux__) && !defined(LOCKSTEP_PORTABLE)
#define LOCKSTEP_PORTABLE
#endif
