// Directories that the cluster removed but that are still on this disk: which of them a barrier waits for.
#include <lockstep/folder/mirror/write/write_obstacles.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

entry_id id(std::uint64_t n) { return {session_id{node_id(1), 1}, n}; }

constexpr log_index removal{7};

/// `above/media` holds only a name that is never replicated. The cluster has removed both directories, and this node
/// has not tried to yet.
struct removed_directories {
    explicit removed_directories(mount_point mount, bool subvolume = false) {
        sync::local_record above;
        above.id = id(1);
        above.type = folder::entry_type::directory;
        above.where = {root_entry, "above"};
        above.disk.type = file_type::directory;
        above.disk.inode = 1;

        sync::local_record media = above;
        media.id = id(2);
        media.where = {above.id, "media"};
        media.disk.inode = 2;
        media.disk.mount = mount;
        media.volume = mount == mount_point::yes ? 5 : 0;
        media.subvolume = subvolume;

        sync::local_tree local;
        for (const auto& record : {above, media}) {
            local.put(record);
            backlog.add(record.id, removal);
        }
        tracker.start({node_id(1), 2}, std::move(local));

        sync::finding lost_and_found;
        lost_and_found.what = sync::finding::kind::of_file_system;
        lost_and_found.path = "above/media/lost+found";
        tracker.find(lost_and_found, 1);
        REQUIRE(tracker.skipped().contains(lost_and_found.path));
    }

    folder::tree committed;
    sync::edit_tracker tracker;
    sync::backlog backlog;
    unwritable_paths unwritable;
    taken_names names;
    write_obstacles obstacles{committed, tracker, backlog, unwritable, names};
};

}  // namespace

TEST_CASE("a removed directory that holds only unreplicated files keeps no barrier waiting") {
    CHECK(!removed_directories(mount_point::no).obstacles.first_behind());
    CHECK(!removed_directories(mount_point::yes, /*subvolume=*/true).obstacles.first_behind());
}

TEST_CASE("a disk whose mount point was removed is behind before the first attempt to remove it") {
    const removed_directories removed(mount_point::yes);
    CHECK(removed.obstacles.first_behind() == removal);
    CHECK(!removed.obstacles.is_left_over(id(1)));
}

TEST_CASE("a disk that is not known as one is behind once its removal has failed") {
    removed_directories removed(mount_point::unknown);
    (void)removed.unwritable.add(id(2), "above/media", errc::mounted);
    CHECK(removed.obstacles.first_behind() == removal);
}
