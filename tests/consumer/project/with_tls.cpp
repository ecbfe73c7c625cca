// Must link with lockstep::tls alone.
#include <lockstep/os/tls_streams.hpp>

int main() {
    lockstep::asio_runtime rt;
    lockstep::tls_streams streams(rt);
    return streams.set_key(streams.new_key()).empty() ? 1 : 0;
}
