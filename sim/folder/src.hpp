// The function definitions that only a simulated directory needs. Lockstep's own build compiles them with sim/src.hpp.
#pragma once

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#error "define LOCKSTEP_SEPARATE_COMPILATION in the whole program"
#endif

#include <sim/folder/users/impl/choose_edit.ipp>
#include <sim/folder/users/impl/feed_client.ipp>
#include <sim/folder/users/impl/private_user.ipp>
#include <sim/folder/users/impl/sim_user.ipp>
#include <sim/folder/users/impl/user_edits.ipp>
