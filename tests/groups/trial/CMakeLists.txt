# Trials of real host processes. They use the host program of bench/groups.

set(benchmark ${PROJECT_SOURCE_DIR}/bench/groups)
add_executable(groups_trial_host ${benchmark}/host.cpp ${benchmark}/syncs.cpp)
target_link_libraries(groups_trial_host
    PRIVATE lockstep_standard_groups lockstep_standard_cluster lockstep_warnings lockstep_quickest_build)

function(add_trials tier groups kills)
    set(name groups_trial_${groups})
    set(trial env PYTHONPATH=${benchmark} python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/hosts_test.py
        $<TARGET_FILE:groups_trial_host> ${groups} ${kills})
    add_test(NAME ${name}_kills COMMAND ${trial} Kills)
    add_test(NAME ${name}_starts COMMAND ${trial} EmptiedHost EarlyStop)
    add_test(NAME ${name}_full_disk COMMAND ${PROJECT_SOURCE_DIR}/tests/sqlite/full_disk.sh ${trial} FullDisk)
    set(tests ${name}_kills ${name}_starts ${name}_full_disk)
    set_tests_properties(${tests} PROPERTIES TIMEOUT 1800 LABELS groups RESOURCE_LOCK much_written)
    add_to_suites(${tier} ${tests} NEEDS groups_trial_host)
endfunction()

add_trials(long 20 5)
add_trials(thorough 200 50)
