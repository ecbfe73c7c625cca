# Runs the benchmark with short copies and checks its table. It checks that the relay slows the nodes, but no speed.
# Inputs: PROGRAM, and the scratch DIRECTORY.

execute_process(COMMAND ${PROGRAM} --rates 2,4 --round-trips 100 --sizes 50,0 --seconds 1 --jobs 2 --directory ${DIRECTORY}
    RESULT_VARIABLE code OUTPUT_VARIABLE said ERROR_VARIABLE trouble)
if(NOT code EQUAL 0)
    message(FATAL_ERROR "ended with ${code}: ${trouble}")
endif()
# No copy can use all of a link, and no edit can take less than a round trip.
set(copy "[0-9][0-9]? % \\| [1-9][0-9]*\\.[0-9][0-9] \\|")
set(row "Mbit/s \\| 100 ms \\| ${copy} ${copy} [0-9]+ \\| [1-9][0-9]*\\.[0-9] \\|\n")
if(NOT said MATCHES "^\\| rate \\|[^\n]+\n[-:|]+\n\\| 2 ${row}\\| 4 ${row}$")
    message(SEND_ERROR "unexpected table:\n${said}")
endif()

foreach(wrong "--rates;0" "--round-trips;far" "--sizes;-1" "--seconds;0" "--jobs;0" "--directory;${DIRECTORY}/none" "--misspelt")
    execute_process(COMMAND ${PROGRAM} ${wrong} RESULT_VARIABLE code OUTPUT_VARIABLE said ERROR_VARIABLE trouble)
    if(NOT (code EQUAL 2 AND said STREQUAL "" AND trouble MATCHES "^slow_links: [^\n]+\n$"))
        message(SEND_ERROR "${wrong}: ended with ${code}: ${said}${trouble}")
    endif()
endforeach()
