// The one instantiation of the real node, for the program, its tests and the benchmarks.
#include <lockstep/folder/embed/real_folder.hpp>
#include <lockstep/tls_policies.hpp>

namespace lockstep {

template std::unique_ptr<any_folder_node> make_folder_node<tls_policies>(asio_runtime&, node_options, report_handler);

}  // namespace lockstep
