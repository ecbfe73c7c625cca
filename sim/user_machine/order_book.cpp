#include <sim/user_machine/order_book.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>

#include <array>
#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sim {
namespace {

template <bool SavesCounter>
struct order_book {
    using command = std::string;   ///< the article
    using answer = std::uint64_t;  ///< the number of the order

    std::map<std::uint64_t, std::string> orders;
    std::uint64_t next_number = 1;

    answer apply(const command& article) {
        orders[next_number] = article;
        return next_number++;
    }
    void serialize(auto& ar) {
        ar(orders);
        if constexpr (SavesCounter) ar(next_number);
    }
};

std::string draw_article(random_generator& random) {
    constexpr std::array articles = {"tea", "coffee", "bread", "apples", "rice"};
    return articles[random.below(articles.size())];
}

}  // namespace

machine_subject faulty_order_book() { return subject_of<order_book<false>>(&draw_article, {}); }
machine_subject correct_order_book() { return subject_of<order_book<true>>(&draw_article, {}); }

}  // namespace lockstep::sim
