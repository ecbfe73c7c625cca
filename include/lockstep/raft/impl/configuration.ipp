#pragma once

#include <lockstep/raft/configuration.hpp>
