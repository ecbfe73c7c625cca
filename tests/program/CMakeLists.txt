# End-to-end tests: test_program and the live example's test script both start the real program.

add_dependencies(test_program lockstep_main)
target_compile_definitions(test_program PRIVATE
    LOCKSTEP_PROGRAM="$<TARGET_FILE:lockstep_main>" LOCKSTEP_EMBED="$<TARGET_FILE:lockstep-embed>"
    LOCKSTEP_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# The ports differ from the defaults of the demonstration and of its test script.
set(script ${PROJECT_SOURCE_DIR}/examples/live_replication/test_live_replication.sh)
add_test(NAME live_replication COMMAND ${script} --short)
add_test(NAME live_transfers COMMAND ${script} small_edits_flow_during_a_large_transfer kill_each_node_during_a_large_transfer)
set_tests_properties(live_replication live_transfers PROPERTIES TIMEOUT 600 LABELS program COST 3000 RESOURCE_LOCK much_written ENVIRONMENT
    "LOCKSTEP_DEMO_PROGRAM=$<TARGET_FILE:lockstep_main>;LOCKSTEP_DEMO_DATA=${PROJECT_BINARY_DIR}/live_replication;\
LOCKSTEP_DEMO_RAFT_PORT=8050;LOCKSTEP_DEMO_ADMIN_PORT=9050")
add_to_suites(long live_replication NEEDS lockstep_main)
add_to_suites(thorough live_transfers NEEDS lockstep_main)

# All tests in Python start their nodes with nodes.py.
set(python env PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR} python3 -B -u)

# The page in a browser, and the metrics with the tools of Prometheus.
add_test(NAME web_page COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/web/page_test.py ${PROJECT_BINARY_DIR}/screenshots)
add_test(NAME web_metrics COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/web/metrics_test.py)
set_tests_properties(web_page web_metrics PROPERTIES TIMEOUT 600 LABELS program
    ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
add_to_suites(long web_page web_metrics NEEDS lockstep_main)

foreach(path size_limit disks/batches
        barrier_paths locks/locks spares/spares spares/spares_room spares/verify spares/last_copy history/purge
        readers/reader_room web/readiness revival moved_rights secrets start_notice returns links watchers command_line
        disks/boots disks/memory disks/damage disks/power_cuts disks/quirks status_advice history/merge history/conflicts untrack laptop take
        history/restore web/ports withheld joining_files disks/older_copies
        readers/reader_part failover locks/lock_edits sticky)
    get_filename_component(name ${path} NAME)
    add_test(NAME program_${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${path}_test.py)
    set_tests_properties(program_${name} PROPERTIES TIMEOUT 600 LABELS program COST 1900
        ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
    add_to_suites(long program_${name} NEEDS lockstep_main)
endforeach()

# The commands for a service that replicates a state machine.
add_executable(program_counter service_main.cpp)
target_link_libraries(program_counter
    PRIVATE lockstep_standard_tls_cluster lockstep_cluster_port lockstep_warnings lockstep_quickest_build)
add_test(NAME program_cluster_port COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/cluster_port_test.py)
set_tests_properties(program_cluster_port PROPERTIES TIMEOUT 600 LABELS program COST 1900
    ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>;SERVICE=$<TARGET_FILE:program_counter>")
add_to_suites(long program_cluster_port NEEDS lockstep_main program_counter)

add_test(NAME program_owner_cuts COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/disks/owner_cuts_test.py)
add_test(NAME rights_upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../released/with_program.sh rights_upgrade 86b1375a
    ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rights/upgrade_test.py)
add_test(NAME rights_stored_state COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../released/with_program.sh rights_stored_state
    a4af00e9 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rights/stored_state_test.py)
add_test(NAME rights_kept_modes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../released/with_program.sh rights_kept_modes
    86b1375a ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rights/kept_modes_test.py)
set_tests_properties(program_owner_cuts rights_upgrade rights_stored_state rights_kept_modes
    PROPERTIES TIMEOUT 600 LABELS program ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
add_to_suites(thorough program_owner_cuts rights_upgrade rights_stored_state rights_kept_modes NEEDS lockstep_main)

# Several users on one machine, the rights of the system's unit, and unusual settings of a machine.
foreach(name users user_group system owners lookups stand_ins servers restores differences taking restored_disk
        killed_restore local_accounts top modeless)
    add_test(NAME rights_${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rights/${name}_test.py)
    set_tests_properties(rights_${name} PROPERTIES TIMEOUT 600 LABELS program
        ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
endforeach()
add_to_suites(long rights_users rights_system rights_owners rights_lookups NEEDS lockstep_main)
add_to_suites(long rights_restores rights_differences rights_user_group rights_taking NEEDS lockstep_main)
add_to_suites(long rights_stand_ins rights_restored_disk rights_killed_restore NEEDS lockstep_main)
add_to_suites(long rights_local_accounts rights_top rights_modeless NEEDS lockstep_main)
add_to_suites(thorough rights_servers NEEDS lockstep_main)

# The live checks on other file systems; skipped where they cannot be mounted.
set(port 8060)
foreach(kind tmpfs btrfs xfs overlay)
    math(EXPR admin_port "${port} + 1000")
    add_test(NAME live_replication_${kind} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/on_file_system.sh ${kind})
    set_tests_properties(live_replication_${kind} PROPERTIES TIMEOUT 1800 LABELS program RESOURCE_LOCK much_written
        ENVIRONMENT "LOCKSTEP_DEMO_PROGRAM=$<TARGET_FILE:lockstep_main>;LOCKSTEP_DEMO_RAFT_PORT=${port};\
LOCKSTEP_DEMO_ADMIN_PORT=${admin_port}")
    add_to_suites(thorough live_replication_${kind} NEEDS lockstep_main)
    math(EXPR port "${port} + 10")
endforeach()

# Cases from real use, kept beside the checkout. Some measure how long a directory is missing, so they run alone.
add_test(NAME fault_cases COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fault_cases.sh)
set_tests_properties(fault_cases PROPERTIES TIMEOUT 1200 LABELS program RUN_SERIAL ON
    ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
add_to_suites(thorough fault_cases NEEDS lockstep_main)

add_test(NAME containers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/container/containers.sh)
set_tests_properties(containers PROPERTIES TIMEOUT 900 LABELS program ENVIRONMENT "LOCKSTEP=$<TARGET_FILE:lockstep_main>")
add_to_suites(thorough containers NEEDS lockstep_main)

if(PROJECT_IS_TOP_LEVEL)
    add_test(NAME man_pages
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/man_pages.sh $<TARGET_FILE:lockstep_main> $<TARGET_FILE:lockstep-sim>)
    set_tests_properties(man_pages PROPERTIES TIMEOUT 120 LABELS program)
    add_to_suites(everyday man_pages NEEDS lockstep_main lockstep-sim)

    add_test(NAME package COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package.sh ${PROJECT_BINARY_DIR})
    set_tests_properties(package PROPERTIES TIMEOUT 600 LABELS program)
    add_to_suites(thorough package NEEDS lockstep_main lockstep-sim)

    add_test(NAME bare_hosts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bare_hosts.sh ${PROJECT_BINARY_DIR})
    set_tests_properties(bare_hosts PROPERTIES TIMEOUT 1800 LABELS program)
    add_to_suites(thorough bare_hosts NEEDS lockstep_main lockstep-sim)
endif()
