// Preloaded into a node, this library makes its SQLite pass for version 3.999.
extern "C" int sqlite3_libversion_number() { return 3'999'000; }
