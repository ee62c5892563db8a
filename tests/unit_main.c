// The `main` of an executable of unit tests. It calls that of the test file which MYCEL_TEST names, or of its only one.
// build/unit_tests.zig defines TESTS as a TEST(name, symbol) for each file.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifndef TESTS  // for linters and editors
#define TESTS TEST("example", example_main)
#endif

#define TEST(name, symbol) int symbol(int argc, char **argv);
TESTS
#undef TEST

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
} files[] = {
#define TEST(name, symbol) {name, symbol},
    TESTS
#undef TEST
};

int main(int argc, char **argv)
{
    const size_t count = sizeof files / sizeof *files;
    const char *wanted = getenv("MYCEL_TEST");
    for (size_t i = 0; i < count; i++)
        if (wanted ? strcmp(wanted, files[i].name) == 0 : count == 1) return files[i].run(argc, argv);
    fputs("set MYCEL_TEST to one of these test files:", stderr);
    for (size_t i = 0; i < count; i++) fprintf(stderr, " %s", files[i].name);
    fputc('\n', stderr);
    return 2;
}
