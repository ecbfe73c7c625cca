// The calls with which a node or a host of groups uses certificates, for policies that may be unable to.
#pragma once

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/concepts/transport.hpp>

#include <chrono>
#include <optional>

namespace lockstep::detail {

template <class P>
concept takes_certificates = certified_streams<typename P::byte_streams> && checks_certificates<typename P::transport>;

/// Call before the start writes or listens. Does nothing if `files` is empty. `tell` gets reports until `streams` ends.
template <class P, class Tell>
start_result use_certificates(const certificate_files& files, [[maybe_unused]] typename P::byte_streams& streams,
                              [[maybe_unused]] Tell tell) {
    if (files.empty()) return {};
    if constexpr (takes_certificates<P>) {
        const certificate_fault fault = streams.use_certificates(files, tell);
        if (!fault.code) return {};
        tell(report{report::level::error, fault.text});
        return {fault.code, "certificates: " + fault.text};
    } else {
        return {errc::invalid_argument, "certificates: they need tls_policies"};
    }
}

/// Precondition: use_certificates() has read files.
template <class P>
std::optional<std::chrono::seconds> certificate_expiry([[maybe_unused]] typename P::byte_streams& streams) {
    if constexpr (takes_certificates<P>) return streams.certificate_expiry();
    else return std::nullopt;
}

}  // namespace lockstep::detail
