// Must link with lockstep::tls alone.
#include <lockstep/os/tls_streams.hpp>

#if __has_include(<sim/world.hpp>)
#error "the library alone must not put the simulator's generic paths on the include path"
#endif

int main() {
    lockstep::asio_runtime rt;
    lockstep::tls_streams streams(rt);
    return streams.set_key(streams.new_key()).empty() ? 1 : 0;
}
