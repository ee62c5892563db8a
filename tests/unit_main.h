// The first lines of each test file, by the compiler's -include: its `main` gets the symbol TEST_MAIN, so that several
// files fit into one executable (build/unit_tests.zig).
#ifndef TESTS_UNIT_MAIN_H
#define TESTS_UNIT_MAIN_H

#pragma redefine_extname main TEST_MAIN

#endif
