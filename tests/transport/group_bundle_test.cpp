#include <lockstep/transport/bundle_queue.hpp>
#include <lockstep/transport/group_bundle.hpp>
#include <lockstep/transport/host_address.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::detail;
using namespace std::string_view_literals;

namespace {

constexpr auto documented = "LSGB\1\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"
                            "\1\7\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0\2\0\0\0hi"sv;

bundle_item frame_item(std::string_view text) {
    return {bundle_item_kind::frame, group_id(7), link_number(9), shared_bytes::copy_of(text)};
}

error_code error_with(std::size_t offset, char value) {
    std::string bytes(documented);
    bytes[offset] = value;
    return decode_bundle(shared_bytes::copy_of(bytes)).error();
}

}  // namespace

TEST_CASE("a host has exactly one address") {
    CHECK(on_host(node_id(3)) == "host:3");
    for (const node_id id : {node_id(1), node_id(UINT64_MAX)}) CHECK(host_of(on_host(id)) == id);
    for (const char* text :
         {"", "host:", "host:0", "host:03", "host:-3", "host:3 ", "a:3", "host:18446744073709551616"})
        CHECK(!host_of(text));
}

TEST_CASE("a bundle has the documented bytes") {
    const shared_bytes bytes = shared_bytes::copy_of(documented);
    CHECK(encode_bundle({{1, 2}, {frame_item("hi")}}) == bytes);
    CHECK(encode_bundle(decode_bundle(bytes).value()) == bytes);
}

TEST_CASE("a malformed bundle is refused") {
    for (std::size_t size = 0; size < documented.size(); ++size)
        if (size != bundle_header_bytes)
            CHECK(decode_bundle(shared_bytes::copy_of(documented.substr(0, size))).error() == errc::truncated);
    CHECK(error_with(0, 'X') == errc::corrupt);
    CHECK(error_with(4, 0) == errc::corrupt);
    CHECK(error_with(4, 2) == errc::newer_format);
    for (const char kind : "\0\2\3\4\5\6\7"sv) CHECK(error_with(bundle_header_bytes, kind) == errc::corrupt);
    const group_bundle crowded{{}, std::vector(bundle_items_max + 1, frame_item(""))};
    CHECK(decode_bundle(encode_bundle(crowded)).error() == errc::too_large);
}

TEST_CASE("only a frame that fills most of its bundle shares the bundle's memory") {
    const shared_bytes bytes = encode_bundle({{}, {frame_item("small"), frame_item(std::string(1000, 'x'))}});
    const group_bundle bundle = decode_bundle(bytes).value();
    CHECK(bundle.items.at(0).payload.data() != bytes.data() + bundle_header_bytes + bundle_item_header_bytes);
    CHECK(bundle.items.at(1).payload.data() == bytes.data() + bytes.size() - 1000);
}

TEST_CASE("the signals that wait for a host are bounded, and leave in valid bundles") {
    bundle_queue queue;
    for (std::size_t i = 0; i <= bundle_queue::signals_max; ++i) queue.add_signal({bundle_item_kind::closed, {}, {}});
    std::size_t taken = 0;
    while (!queue.empty()) {
        const std::size_t items = queue.take().items.size();
        CHECK(items <= bundle_items_max);
        taken += items;
    }
    CHECK(taken == bundle_queue::signals_max);
}

TEST_CASE("links with frames of different sizes send equal numbers of bytes") {
    bundle_queue queue;
    std::vector<std::shared_ptr<link_queue>> links;
    for (const std::size_t size : {1000u, 10'000u}) {
        links.push_back(std::make_shared<link_queue>(link_queue{group_id(links.size()), {}, {1u << 20, 1000}}));
        const shared_bytes frame{byte_buffer(size - bundle_item_header_bytes)};
        while (links.back()->frames.push(frame)) queue.line_up(links.back());
    }
    std::vector<std::size_t> sent(2);
    for (const bundle_item& item : queue.take(200'000).items) sent.at(item.group.value) += item.encoded_bytes();
    CHECK(sent == std::vector<std::size_t>{100'000, 100'000});
}
