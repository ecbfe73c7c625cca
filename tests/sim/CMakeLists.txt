# End-to-end runs of lockstep-sim. Sanitizer builds are many times slower, so they run fewer seeds.

if(NOT TARGET lockstep-sim)
    return()
endif()


set(LOCKSTEP_SIM_SEEDS "0..299" CACHE STRING "Seeds that the tests run, both included")
# Schedules that are kept because they failed once, or are known to be hard.
file(GLOB scenarios CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/scenarios/*.scenario)
# Each seed must give the same run twice. The optimised g++ build checks this in a thorough test, which adds swarm seeds
# and must reach every probe. Its everyday test runs a part of these seeds once.
set(seeds --seeds ${LOCKSTEP_SIM_SEEDS} --check-determinism)
set(consensus --seeds ${LOCKSTEP_SIM_SEEDS})
set(in_the_background ${lockstep_in_the_background} $<TARGET_FILE:lockstep-sim>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "Release")
    add_test(NAME sim_determinism
        COMMAND ${in_the_background} ${seeds} --swarm-seeds 200..315 --scenarios ${scenarios} --all-probes --jobs 2)
    set_tests_properties(sim_determinism PROPERTIES TIMEOUT 1800 LABELS thorough PROCESSORS 2
        FIXTURES_REQUIRED everything)
    set(seeds --seeds 0..39 --swarm-seeds 200..209)
    list(APPEND consensus --swarm-seeds 0..39)
endif()
add_test(NAME sim_seeds COMMAND ${in_the_background} ${seeds} --jobs 2)
add_test(NAME sim_consensus COMMAND ${in_the_background} consensus ${consensus} --jobs 2 --check-determinism)
set_tests_properties(sim_seeds PROPERTIES TIMEOUT 1200 LABELS sim COST 1500)
set_tests_properties(sim_consensus PROPERTIES TIMEOUT 1200 LABELS sim PROCESSORS 2)
foreach(scenario IN LISTS scenarios)
    get_filename_component(name ${scenario} NAME_WE)
    add_test(NAME scenario_${name} COMMAND lockstep-sim --scenario ${scenario} --check-determinism)
    set_tests_properties(scenario_${name} PROPERTIES TIMEOUT 120 LABELS sim)
    long_tests(scenario_${name})
endforeach()
# Tests the trace viewer in a real browser. The page does not depend on the compiler, so one build is enough.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "Release")
    add_test(NAME sim_view COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/view/run.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/view)
    # This test measures load and drawing times, so it runs alone.
    set_tests_properties(sim_view PROPERTIES TIMEOUT 300 LABELS thorough SKIP_RETURN_CODE 77 RUN_SERIAL ON
        FIXTURES_REQUIRED everything)
endif()
add_test(NAME sim_porcupine COMMAND test_sim "[porcupine]")
set_tests_properties(sim_porcupine PROPERTIES TIMEOUT 60 LABELS sim SKIP_REGULAR_EXPRESSION "skipped: ")
long_tests(sim_porcupine)
# Compares the simulated file system and inotify with the real kernel, in more and longer runs than the `sim` test.
add_test(NAME sim_replay COMMAND test_sim "*as on the real kernel,*as inotify*,*as with inotify")
set_tests_properties(sim_replay PROPERTIES TIMEOUT 600 LABELS thorough ENVIRONMENT LOCKSTEP_REPLAY_TIMES=4
    FIXTURES_REQUIRED everything)
# Tests the command line, including the messages for bad usage.
add_test(NAME sim_commands COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/commands/run.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/commands)
set_tests_properties(sim_commands PROPERTIES TIMEOUT 900 LABELS sim)
add_test(NAME sim_costs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/costs.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/costs)
set_tests_properties(sim_costs PROPERTIES TIMEOUT 900 LABELS sim)
long_tests(sim_seeds sim_consensus sim_commands sim_costs)   # lockstep-sim takes minutes to compile

# mutants_apply checks that every mutant patch applies to the current headers. `mutants` checks that the simulator
# detects a sample of quickly found mutants. The sample has one from each category that has such mutants in .ipp files,
# which compile in seconds. Mutants of the materialiser, the watcher and recovery recompile the simulated node. They and
# all other mutants are run by hand (sim/mutants/README.md). The sample tests the checkers, not the compiler, so only
# the optimised g++ build runs it.
add_test(NAME mutants_apply COMMAND ${PROJECT_SOURCE_DIR}/sim/mutants/run --check)
set_tests_properties(mutants_apply PROPERTIES TIMEOUT 120 LABELS mutants)
set(mutants
    vote_not_durable own_disk_counted_early append_cuts_what_is_there acknowledged_before_durable
    covered_entries_applied_again read_before_own_term_commit lease_before_own_term_commit conflict_name_of_ones_own
    damaged_frame_believed)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "Release")
    add_test(NAME mutants COMMAND ${lockstep_in_the_background} ${PROJECT_SOURCE_DIR}/sim/mutants/run --built --build ${PROJECT_BINARY_DIR} --seeds 0..399 ${mutants})
    set_tests_properties(mutants PROPERTIES TIMEOUT 1200 LABELS mutants PROCESSORS 2 COST 1800)
    long_tests(mutants)
endif()

# Explores every interleaving of three Raft cores within these bounds.
set(LOCKSTEP_EXPLORED "--nodes;3;--terms;2;--entries;1;--crashes;1;--drops;1" CACHE STRING "What the tests explore exhaustively")
add_test(NAME explore_bounds COMMAND ${in_the_background} explore ${LOCKSTEP_EXPLORED} --memory 2048 --quiet)
set_tests_properties(explore_bounds PROPERTIES TIMEOUT 1200 LABELS explore COST 900)
long_tests(explore_bounds)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "Release")
    add_test(NAME explore_more COMMAND lockstep-sim explore --nodes 3 --terms 2 --entries 2 --crashes 1 --drops 1 --memory 2048 --quiet)
    set_tests_properties(explore_more PROPERTIES TIMEOUT 600 LABELS thorough
        FIXTURES_REQUIRED everything)
endif()
