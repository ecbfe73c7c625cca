// The smallest type that models `secure_streams`. Compiling with it shows that the library uses only the
// concept. Never connects.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/testing/archetypes/byte_streams.hpp>

namespace lockstep::testing {

struct secure_streams_archetype {
    secure_streams_archetype() = default;
    secure_streams_archetype(const secure_streams_archetype&) = delete;
    secure_streams_archetype& operator=(const secure_streams_archetype&) = delete;

    struct stream : byte_streams_archetype::stream {
        public_key peer_key() const { return {}; }
    };

    result<> listen(const std::string&, unique_function<void(std::shared_ptr<stream>)>) { return {}; }
    void stop_listening() {}
    void connect(const std::string&, unique_function<void(result<std::shared_ptr<stream>>)>) {}

    private_key new_key() { return {}; }
    invitation_secret new_secret() { return {}; }
    public_key set_key(const private_key&) { return {}; }
    void connect_secure(const std::string&, unique_function<void(result<std::shared_ptr<stream>>)>) {}
};

static_assert(secure_streams<secure_streams_archetype>);

}  // namespace lockstep::testing
