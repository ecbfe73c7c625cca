# Decides how many compilers fit this machine or container (docs/internals/building.md). `cmake -P jobs.cmake` prints the number.
# Its test sets `system_root` to a directory with its own /proc and /sys.

cmake_policy(VERSION 4.4)

# The memory that a compiler is given, for separate sources and for joined ones.
set(job_mib 1500)
set(reserve_mib 3650)   # the sources of the simulated and of the real node take 3,700 and 2,950
set(joined_job_mib 5000)
set(joined_cores_max 4)   # there are too few joined sources for more

# read_number(OUT FILE REGEX): the first group of the first matching line, or "" without one.
function(read_number out file regex)
    set(line "")
    if(EXISTS ${system_root}${file})
        file(STRINGS ${system_root}${file} line REGEX "${regex}" LIMIT_COUNT 1)
    endif()
    string(REGEX MATCH "${regex}" match "${line}")
    set(${out} "${CMAKE_MATCH_1}" PARENT_SCOPE)
endfunction()

function(lower_to variable expression)
    math(EXPR value "${expression}")
    if(value LESS ${variable})
        set(${variable} ${value} PARENT_SCOPE)
    endif()
endfunction()

# Lists the directories of this process's control groups, of version 1 and 2. The limits of their parents apply too.
function(list_control_groups out)
    set(lines "")
    set(groups "")
    if(EXISTS ${system_root}/proc/self/cgroup)
        file(STRINGS ${system_root}/proc/self/cgroup lines)
    endif()
    foreach(line IN LISTS lines)
        string(REGEX REPLACE "^[0-9]+:([^:]*):" "cgroup/\\1" path "${line}")
        string(REGEX MATCHALL "[^/]+" names "${path}")
        set(group /sys/fs)
        foreach(name IN LISTS names)
            string(APPEND group /${name})
            list(APPEND groups ${group})
        endforeach()
    endforeach()
    set(${out} ${groups} PARENT_SCOPE)
endfunction()

# apply_memory_limit(GROUP LIMIT_FILE USAGE_KEY): the usage leaves out the page cache, which gives way.
function(apply_memory_limit group limit_file usage_key)
    read_number(limit ${group}/${limit_file} "^([0-9]+)$")
    read_number(used ${group}/memory.stat "^${usage_key} ([0-9]+)$")
    if(limit)
        lower_to(total_mib "${limit} >> 20")
        lower_to(free_mib "(${limit} - 0${used}) >> 20")
    endif()
    return(PROPAGATE total_mib free_mib)
endfunction()

function(apply_cpu_limit group quota_file period_file)
    read_number(quota ${group}/${quota_file} "^([0-9]+)")
    read_number(period ${group}/${period_file} "([0-9]+)$")
    if(quota AND period)
        lower_to(cores "(${quota} + ${period} - 1) / ${period}")
    endif()
    return(PROPAGATE cores)
endfunction()

# Sets cores, total_mib and free_mib.
function(measure_machine)
    # nproc knows the affinity of this process, but would also obey these variables.
    execute_process(COMMAND env -u OMP_NUM_THREADS -u OMP_THREAD_LIMIT nproc
        OUTPUT_VARIABLE cores OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    if(NOT cores)
        cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
    endif()
    cmake_host_system_information(RESULT total_mib QUERY TOTAL_PHYSICAL_MEMORY)
    set(free_mib ${total_mib})
    read_number(free_kib /proc/meminfo "^MemAvailable: *([0-9]+)")
    if(free_kib)
        math(EXPR free_mib "${free_kib} >> 10")
    endif()
    list_control_groups(groups)
    foreach(group IN LISTS groups)
        apply_memory_limit(${group} memory.max anon)
        apply_memory_limit(${group} memory.high anon)
        apply_memory_limit(${group} memory.limit_in_bytes total_rss)
        apply_cpu_limit(${group} cpu.max cpu.max)
        apply_cpu_limit(${group} cpu.cfs_quota_us cpu.cfs_period_us)
    endforeach()
    return(PROPAGATE cores total_mib free_mib)
endfunction()

# count_jobs(OUT MIB): one for each core, as far as that memory goes.
function(count_jobs out mib)
    if(LOCKSTEP_JOIN_SOURCES)
        set(job_mib ${joined_job_mib})
        set(reserve_mib 0)
    endif()
    set(jobs ${cores})
    lower_to(jobs "(${mib} - ${reserve_mib}) / ${job_mib}")
    if("$ENV{LOCKSTEP_JOBS}" MATCHES "^[1-9][0-9]*$")
        set(jobs $ENV{LOCKSTEP_JOBS})
    elseif(jobs LESS 1)
        set(jobs 1)
    endif()
    set(${out} ${jobs} PARENT_SCOPE)
endfunction()

measure_machine()
if(CMAKE_SCRIPT_MODE_FILE STREQUAL CMAKE_CURRENT_LIST_FILE)
    count_jobs(jobs ${free_mib})
    execute_process(COMMAND ${CMAKE_COMMAND} -E echo ${jobs})
endif()
