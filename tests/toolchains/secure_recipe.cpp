// Runs the recipe "Encryption with invitations" of docs/concepts/operations.md, in an empty working directory.
#include <manual/secure.hpp>

#include <tests/free_address.hpp>

#include <iostream>

int main() {
    asio::thread_pool pool(1);
    const std::vector<std::string> addresses{free_address(), free_address(), free_address(), free_address()};
    const std::int64_t balance = asio::co_spawn(pool, form_restart_and_replace(addresses), asio::use_future).get();
    std::cout << "the encrypted cluster has a balance of " << balance << '\n';
    return balance == 20 ? 0 : 1;
}
