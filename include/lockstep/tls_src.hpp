// The bodies of the TLS streams, compiled once. They need libssl, so src.hpp leaves them out. A program that is built
// with LOCKSTEP_SEPARATE_COMPILATION and uses TLS includes this header in exactly one translation unit.
#pragma once

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#error "lockstep/tls_src.hpp is for programs built with LOCKSTEP_SEPARATE_COMPILATION"
#endif

#include <lockstep/os/impl/tls_streams.ipp>
