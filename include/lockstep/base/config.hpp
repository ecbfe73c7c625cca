// Selects how the library is compiled: header-only (the default), or with separately compiled sources.
//
// For separate compilation, define LOCKSTEP_SEPARATE_COMPILATION in all translation units of the program, and include
// <lockstep/src.hpp> in exactly one. The functions in impl/*.ipp are then compiled only there. The macro does not
// change layout or behaviour.
//
// Lockstep's own build also defines LOCKSTEP_SEPARATE_DISK_JOBS. The headers mirror/*/*_job.hpp then only declare their
// templates, and one source for each file system instantiates them. Other projects leave this macro undefined.
#pragma once

#if __cplusplus <= 202002L
#error "Lockstep needs C++23: compile with -std=c++23"
#endif

#ifdef LOCKSTEP_SEPARATE_COMPILATION
#define LOCKSTEP_DECL
#define LOCKSTEP_LAZY_DECL
#else
#define LOCKSTEP_DECL inline
// For member functions that instantiate much of Asio or cereal: a template does so only in sources that call it.
#define LOCKSTEP_LAZY_DECL template <class...>
#endif
