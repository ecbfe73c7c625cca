// Follows the three files of a node's certificates. It keeps the last good ones, and knows what the operator has not
// been told yet.
#pragma once

#include <lockstep/concepts/observer.hpp>
#include <lockstep/os/impl/tls_pem.hpp>
#include <lockstep/os/impl/tls_verification.hpp>

#include <array>
#include <chrono>
#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

class tls_certificates {
public:
    /// If fault() is set afterwards, no other function may be called.
    explicit tls_certificates(certificate_files paths) : paths_(std::move(paths)) { refresh(); }

    /// Reads the files, and parses those that have changed. It compares their bytes, since a swapped symlink or a
    /// quick second write may leave size and time as they were.
    void refresh() {
        read_authorities();
        read_identity();
        fault_ = authority_fault_.code ? authority_fault_ : offered_.fault;
        if (authorities_ && (offered_.value || used_)) choose();
        ERR_clear_error();
    }

    /// Why the files are not in use as they are now.
    const certificate_fault& fault() const noexcept { return fault_; }
    const std::shared_ptr<const tls_identity>& identity() const noexcept { return used_; }
    /// Negative once the certificate has expired.
    std::chrono::seconds expiry() const {
        int days = 0;
        int seconds = 0;
        ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(used_->certificate()));
        return std::chrono::days(days) + std::chrono::seconds(seconds);
    }

    /// What has changed since the last call.
    std::vector<report> take_news() {
        const condition present = present_condition();
        const condition told = std::exchange(told_, present);
        const bool is_renewed = std::exchange(told_identity_, used_) != used_;
        const bool is_mended = present != told && present == condition{};
        std::vector<report> news;
        if (is_renewed || is_mended)
            news.push_back({report::level::info, "using " + own_text() + ", valid until " + end_text()});
        if (present.fault != told.fault && !present.fault.empty())
            news.push_back({report::level::warning, present.fault + ". The last good files stay in use"});
        if (present.verdict && (is_renewed || present.verdict != told.verdict))
            news.push_back({report::level::error, own_text() + " " + present.verdict.message()});
        return news;
    }
    /// Like take_news(), but leaves out a fault that the previous call has not seen. A renewal replaces the files one
    /// after the other, and they do not fit in between.
    std::vector<report> take_lasting_news() {
        const condition present = present_condition();
        return std::exchange(seen_, present) == present ? take_news() : std::vector<report>();
    }

private:
    struct condition {
        std::string fault;
        error_code verdict;  ///< on the certificate in use
        friend bool operator==(const condition&, const condition&) = default;
    };
    condition present_condition() const { return {fault_.text, verdict_}; }

    void read_authorities() {
        pem_file file = read_pem_file(paths_.authority);
        if (file == authority_file_) return;
        authority_file_ = std::move(file);
        const auto parsed = parse_certificates(authority_file_);
        authority_fault_ = parsed.fault;
        if (!parsed.fault.code) authorities_ = trust(parsed.value);
    }

    void read_identity() {
        std::pair files(read_pem_file(paths_.certificate), read_pem_file(paths_.key));
        if (files == identity_files_) return;
        identity_files_ = std::move(files);
        offered_ = parse_identity(identity_files_.first, identity_files_.second);
    }

    /// A certificate that the peers would refuse does not replace one that they accept. Both verdicts change with time.
    void choose() {
        if (!used_) used_ = offered_.value;
        verdict_ = verify_own(*used_, authorities_.get());
        if (offered_.value && offered_.value != used_) {
            const error_code on_offered = verify_own(*offered_.value, authorities_.get());
            if (on_offered && !verdict_) {
                fault_ = {on_offered, own_text() + " " + on_offered.message()};
            } else {
                used_ = offered_.value;
                verdict_ = on_offered;
            }
        }
        SSL_CTX_set1_cert_store(used_->context(), authorities_.get());
    }

    std::string own_text() const { return "the certificate " + paths_.certificate; }
    std::string end_text() const {
        std::tm end{};
        ASN1_TIME_to_tm(X509_get0_notAfter(used_->certificate()), &end);
        std::array<char, 32> text{};
        return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &end)};
    }

    const certificate_files paths_;
    pem_file authority_file_;
    certificate_fault authority_fault_;
    openssl_ptr<X509_STORE> authorities_;           ///< the last good ones
    std::pair<pem_file, pem_file> identity_files_;  ///< certificate and key
    from_pem<std::shared_ptr<const tls_identity>> offered_;
    std::shared_ptr<const tls_identity> used_;
    certificate_fault fault_;
    error_code verdict_;

    condition seen_;
    condition told_;
    std::shared_ptr<const tls_identity> told_identity_;
};

}  // namespace lockstep::detail
