// Follows the three files of a node's certificates. It judges them as the peers will, keeps the last good ones, and
// knows what the operator has not been told yet.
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
        if (offered_authorities_ && (offered_.value || used_)) choose();
        ERR_clear_error();
    }

    /// The host that the cluster lists for this node. Empty if that is not known.
    void set_host(std::string host) {
        if (host != host_) looks_for_host_ = 0;
        host_ = std::move(host);
    }
    /// Call when a peer has found this node's host in the certificate.
    void note_admission() { admitted_ = used_; }

    /// Why the files are not in use as they are now.
    const certificate_fault& fault() const noexcept { return fault_; }
    const std::shared_ptr<const tls_identity>& identity() const noexcept { return used_; }
    /// Null unless all files have changed to another authority at once. Then it has the earlier certificate and
    /// authorities, which are the only way to the peers whose files have not changed yet.
    const std::shared_ptr<const tls_identity>& former_identity() const noexcept { return former_; }
    /// Negative once the certificate, or one of its issuers, has expired.
    std::chrono::seconds expiry() const { return std::chrono::seconds(end() - std::time(nullptr)); }

    /// What has changed since the last call.
    std::vector<report> take_news() {
        const condition present = present_condition();
        const condition told = std::exchange(told_, present);
        const auto before = std::exchange(told_identity_, used_);
        const bool is_renewed = before != used_;
        const bool is_mended = present != told && present == condition{};
        std::vector<report> news;
        if (is_renewed || is_mended)
            news.push_back({report::level::info, "using " + own_text() + ", valid until " + end_text()});
        if (present.fault != told.fault && !present.fault.empty())
            news.push_back({report::level::warning, present.fault + ". The last good files stay in use"});
        if (present.verdict && (is_renewed || present.verdict != told.verdict))
            news.push_back({report::level::error, own_text() + " " + present.verdict.message()});
        if (!present.lacking.empty() && (is_renewed || present.lacking != told.lacking))
            news.push_back(
                {report::level::error, present.lacking + ". Issue one for that host, or correct the address"});
        if (former_ && former_ == before)
            news.push_back(
                {report::level::warning, authority_text() +
                                             " has changed together with the certificate. A peer without the new "
                                             "authority cannot connect once this node restarts: add it on all peers"});
        return news;
    }
    /// Like take_news(), but leaves out a fault that the previous call has not seen. A renewal replaces the files one
    /// after the other, and they do not fit in between.
    std::vector<report> take_lasting_news() {
        if (looks_for_host_ < looks_for_host_max) ++looks_for_host_;
        const condition present = present_condition();
        return std::exchange(seen_, present) == present ? take_news() : std::vector<report>();
    }

private:
    struct condition {
        std::string fault;
        error_code verdict;   ///< on the certificate in use
        std::string lacking;  ///< that it does not name this node
        friend bool operator==(const condition&, const condition&) = default;
    };
    condition present_condition() const {
        const bool lacks_host = !host_.empty() && looks_for_host_ == looks_for_host_max && !names_this_node(*used_);
        return {fault_.text, verdict_, lacks_host ? lacking_text() : std::string()};
    }

    void read_authorities() {
        pem_file file = read_pem_file(paths_.authority);
        if (file == authority_file_) return;
        authority_file_ = std::move(file);
        const auto parsed = parse_certificates(authority_file_);
        authority_fault_ = parsed.fault;
        if (!parsed.fault.code) offered_authorities_ = trust(parsed.value);
    }

    void read_identity() {
        std::pair files(read_pem_file(paths_.certificate), read_pem_file(paths_.key));
        if (files == identity_files_) return;
        identity_files_ = std::move(files);
        offered_ = parse_identity(identity_files_.first, identity_files_.second);
    }

    /// Files that the peers would refuse do not replace those that they accept. All verdicts change with time.
    void choose() {
        if (!used_) {
            used_ = offered_.value;
            authorities_ = offered_authorities_;
        }
        if (offered_authorities_ != authorities_) choose_authorities();
        choose_identity();
        SSL_CTX_set1_cert_store(used_->context(), authorities_.get());
        if (former_ && !is_needed(*former_)) former_ = nullptr;
    }

    void choose_authorities() {
        const error_code refusal = verify_own(*used_, offered_authorities_.get());
        if (refusal && !verify_own(*used_, authorities_.get())) {
            if (!offered_.value || objection_to(*offered_.value, offered_authorities_.get()).code) {
                if (!fault_.code)
                    fault_ = {refusal, "by " + authority_text() + ", " + own_text() + " " + refusal.message()};
                return;
            }
            former_ = used_;
        }
        authorities_ = offered_authorities_;
    }

    void choose_identity() {
        verdict_ = verify_own(*used_, authorities_.get());
        if (!offered_.value || offered_.value == used_) return;
        if (auto objection = objection_to(*offered_.value, authorities_.get()); objection.code && !verdict_) {
            fault_ = std::move(objection);
        } else {
            used_ = offered_.value;
            verdict_ = verify_own(*used_, authorities_.get());
        }
    }

    /// Why `renewed` is no replacement for a valid certificate in use.
    certificate_fault objection_to(const tls_identity& renewed, X509_STORE* authorities) const {
        if (names_this_node(*used_) && !names_this_node(renewed)) return {errc::invalid_argument, lacking_text()};
        if (const error_code why = verify_own(renewed, authorities)) return {why, own_text() + " " + why.message()};
        return {};
    }

    /// Peers that admit a certificate without the listed host know this node by one of that certificate's hosts.
    bool has_other_host() const { return admitted_ && !names_host(admitted_->certificate(), host_); }
    bool names_this_node(const tls_identity& own) const {
        return names_host(own.certificate(), host_) ||
               (has_other_host() && share_a_host(own.certificate(), admitted_->certificate()));
    }

    /// Not after it has expired, nor once its authority is listed again.
    bool is_needed(const tls_identity& former) const {
        return !verify_own(former, SSL_CTX_get_cert_store(former.context())) && verify_own(former, authorities_.get());
    }

    std::time_t end() const {
        const std::time_t until = valid_until(*used_, authorities_.get());
        ERR_clear_error();
        return until;
    }

    std::string own_text() const { return "the certificate " + paths_.certificate; }
    std::string authority_text() const { return "the authority " + paths_.authority; }
    std::string lacking_text() const {
        return own_text() + " lacks the host " + (has_other_host() ? "that the peers know" : host_) +
               " in its subjectAltName";
    }
    std::string end_text() const {
        const std::time_t until = end();
        std::tm parts{};
        ::gmtime_r(&until, &parts);
        std::array<char, 32> text{};
        return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &parts)};
    }

    /// The peers get this many calls of take_lasting_news() to admit a certificate that lacks the listed host.
    static constexpr int looks_for_host_max = 3;

    const certificate_files paths_;
    pem_file authority_file_;
    certificate_fault authority_fault_;
    std::shared_ptr<X509_STORE> offered_authorities_;  ///< the last ones that could be parsed
    std::shared_ptr<X509_STORE> authorities_;
    std::pair<pem_file, pem_file> identity_files_;  ///< certificate and key
    from_pem<std::shared_ptr<const tls_identity>> offered_;
    std::shared_ptr<const tls_identity> used_;
    std::shared_ptr<const tls_identity> former_;
    certificate_fault fault_;
    error_code verdict_;

    std::string host_;
    int looks_for_host_ = 0;
    std::shared_ptr<const tls_identity> admitted_;  ///< the last one that a peer has admitted

    condition seen_;
    condition told_;
    std::shared_ptr<const tls_identity> told_identity_;
};

}  // namespace lockstep::detail
