// A cluster of one node, for recipes that need no more.
#pragma once

#include <lockstep/cluster.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <tests/program/process.hpp>

#include <optional>

template <class Machine>
struct lone_node {
    lone_node() { restart(); }

    void restart() {
        node.emplace(pool.get_executor(), lockstep::cluster_options{lockstep::node_id(1), files.make("node")});
        node->async_start(boost::asio::use_future).get();
    }
    typename Machine::answer apply(const typename Machine::command& c) {
        return node->async_apply(c, lockstep::within(program_test::patience), boost::asio::use_future).get();
    }

    program_test::scratch files;
    boost::asio::thread_pool pool{1};
    std::optional<lockstep::cluster<Machine>> node;
};
