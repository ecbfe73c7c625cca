// The machine of `lockstep-sim demo`: it numbers the orders of a shop.
#pragma once

#include <sim/user_machine/machine_subject.hpp>

namespace lockstep::sim {

/// Its serialize() leaves out the counter of orders. Only a node that has loaded a snapshot gives wrong answers.
machine_subject faulty_order_book();
machine_subject correct_order_book();

}  // namespace lockstep::sim
