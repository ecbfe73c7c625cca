# End-to-end runs of lockstep-sim.

set(LOCKSTEP_PLAIN_SEEDS "0..39" CACHE STRING "Seeds that the everyday tests run, both included")
set(LOCKSTEP_SWARM_SEEDS "200..209" CACHE STRING "Swarm seeds that the everyday tests run, both included")
set(LOCKSTEP_EXPLORED "--nodes;3;--terms;2;--entries;1;--crashes;1;--drops;1" CACHE STRING "What the tests explore exhaustively")

set(sim ${lockstep_in_the_background} $<TARGET_FILE:lockstep-sim>)

# add_sim_test(SUITES NAME LABEL COMMAND...)
function(add_sim_test suites name label)
    add_test(NAME ${name} COMMAND ${ARGN})
    math(EXPR seconds "2 * ${file_test_seconds}")
    set_tests_properties(${name} PROPERTIES TIMEOUT ${seconds} LABELS ${label})
    add_to_suites("${suites}" ${name} NEEDS lockstep-sim)
endfunction()

add_sim_test("everyday;address" sim_seeds sim ${sim} --seeds ${LOCKSTEP_PLAIN_SEEDS} --swarm-seeds ${LOCKSTEP_SWARM_SEEDS} --jobs 2)
set_tests_properties(sim_seeds PROPERTIES COST 2000)
add_sim_test(everyday sim_all sim ${sim} all --seeds ${LOCKSTEP_PLAIN_SEEDS} --jobs 2)
add_sim_test(everyday sim_stories sim ${sim} stories --sample 300 --jobs 2)

# Schedules that are kept because they failed once, or are known to be hard.
file(GLOB scenarios CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/scenarios/*.scenario)
foreach(scenario IN LISTS scenarios)
    cmake_path(GET scenario STEM name)
    # Sanitizers make a scenario many times slower, so two halves take turns in .ci/run. A new scenario moves no other.
    set(half half_1)
    string(SHA1 hash ${name})
    if(hash MATCHES "^[89a-f]")
        set(half half_2)
    endif()
    add_sim_test("everyday;address" scenario_${name} scenario ${sim} --scenario ${scenario})
    set_property(TEST scenario_${name} APPEND PROPERTY LABELS ${half})
endforeach()

add_sim_test(long sim_repeats sim ${sim} --seeds 40..44 --swarm-seeds 210..214 --jobs 2 --check-determinism)
add_sim_test(long sim_consensus sim ${sim} consensus --seeds ${LOCKSTEP_PLAIN_SEEDS} --swarm-seeds ${LOCKSTEP_PLAIN_SEEDS} --jobs 2 --check-determinism)
add_sim_test("everyday;address" sim_machine_seeds sim ${sim} machine --seeds ${LOCKSTEP_PLAIN_SEEDS} --faulty 8 --jobs 2)
add_sim_test("everyday;address" sim_rendezvous_seeds sim ${sim} rendezvous --seeds ${LOCKSTEP_PLAIN_SEEDS} --jobs 2)
add_sim_test("everyday;address" sim_groups_seeds sim ${sim} groups --seeds 0..9 --faulty 8 --jobs 2)
# Tests the command line, including the messages for bad usage.
add_sim_test(long sim_commands sim ${CMAKE_CURRENT_SOURCE_DIR}/commands/run.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/commands)
add_sim_test(long sim_costs sim ${CMAKE_CURRENT_SOURCE_DIR}/costs.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/costs)
# The playground's server, and its page in a browser.
set(helpers ${PROJECT_SOURCE_DIR}/tests/program)
set(python env PYTHONPATH=${helpers}:${helpers}/web LOCKSTEP_SIM=$<TARGET_FILE:lockstep-sim> python3 -B -u)
add_sim_test(long sim_play_server sim ${python} ${CMAKE_CURRENT_SOURCE_DIR}/play/server_test.py)
add_sim_test(long sim_play_page sim ${python} ${CMAKE_CURRENT_SOURCE_DIR}/play/page_test.py ${PROJECT_BINARY_DIR}/screenshots)
# Explores every interleaving of three Raft cores within these bounds.
add_sim_test(long explore_bounds explore ${sim} explore ${LOCKSTEP_EXPLORED} --memory 2048)
add_sim_test(long explore_witness explore ${sim} explore --witness --terms 2 --entries 1 --crashes 1 --drops 0 --stalls 0)
add_sim_test(long explore_change explore ${sim} explore --change 123:23 --terms 2 --entries 0 --crashes 0 --drops 0 --stalls 0 --inflight 3)

add_test(NAME mutants_apply COMMAND ${PROJECT_SOURCE_DIR}/sim/mutants/run --check)
set_tests_properties(mutants_apply PROPERTIES TIMEOUT 120 LABELS mutants)
add_to_suites(everyday mutants_apply)

add_test(NAME sim_checkers_can_fail COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/checkers/each_can_fail.sh)
add_test(NAME sim_scenarios_name_their_case COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/scenarios_name_their_case.sh)
add_test(NAME sim_excuses_quote_guarantees COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/checkers/excuses_quote_guarantees.py)
add_to_suites(everyday sim_checkers_can_fail sim_excuses_quote_guarantees sim_scenarios_name_their_case)

# The remaining tests need an optimised simulator. In other builds, ctest lists them as not run.
add_sim_test(thorough sim_all_probes sim ${sim} --seeds 0..299 --swarm-seeds 299..392 --scenarios ${scenarios} --all-probes --jobs 2)
add_sim_test(thorough sim_all_checkers sim ${CMAKE_CURRENT_SOURCE_DIR}/checkers/each_judges.sh $<TARGET_FILE:lockstep-sim>)
add_sim_test(thorough sim_all_stories sim ${sim} stories --jobs 2)
add_sim_test(thorough sim_every_seed sim ${sim} --scenarios ${scenarios} --every-seed --keep-going --jobs 2)
add_sim_test(thorough sim_repeats_more sim ${sim} --seeds 300..339 --swarm-seeds 316..345 --scenarios ${scenarios} --check-determinism --jobs 2)
add_sim_test(thorough sim_consensus_more sim ${sim} consensus --seeds 40..299 --jobs 2 --check-determinism)
add_sim_test(thorough sim_machine_more sim ${sim} machine --seeds 40..299 --swarm-seeds 0..39 --jobs 2 --check-determinism)
add_sim_test(thorough sim_rendezvous_more sim ${sim} rendezvous --seeds 40..199 --swarm-seeds 236..335 --jobs 2 --check-determinism)
add_sim_test(thorough sim_groups_more sim ${sim} groups --seeds 10..39 --swarm-seeds 0..9 --jobs 2 --check-determinism)
add_sim_test(thorough explore_more explore ${sim} explore --nodes 3 --terms 2 --entries 2 --crashes 1 --drops 1 --memory 2048)

# Tests the trace viewer in a real browser. It measures load and drawing times, so it runs alone.
add_sim_test(thorough sim_view sim ${CMAKE_CURRENT_SOURCE_DIR}/view/run.sh $<TARGET_FILE:lockstep-sim> ${CMAKE_CURRENT_BINARY_DIR}/view)
set_tests_properties(sim_view PROPERTIES RUN_SERIAL ON)

# Compares the simulated file system and inotify with the real kernel, in more and longer runs than the long tests do.
add_test(NAME sim_replay_more COMMAND test_sim "*as on the real kernel,*as inotify*,*as with inotify")
set_tests_properties(sim_replay_more PROPERTIES TIMEOUT 600 LABELS sim ENVIRONMENT LOCKSTEP_REPLAY_TIMES=4)
add_to_suites(thorough sim_replay_more NEEDS test_sim)

set(on_two_cores sim_all_probes sim_all_checkers sim_every_seed sim_repeats_more sim_consensus_more sim_machine_more sim_rendezvous_more
    sim_groups_more sim_all_stories)
set_tests_properties(${on_two_cores} PROPERTIES PROCESSORS 2)
# At their low priority, these hardly advance while another test compiles a project.
set_tests_properties(${on_two_cores} explore_more PROPERTIES TIMEOUT 14400)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release")
    set_tests_properties(${on_two_cores} explore_more sim_view sim_replay_more PROPERTIES DISABLED ON)
endif()
