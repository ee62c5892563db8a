// cmocka with the headers that it needs, and ThreadSanitizer's start: for every unit test.
#ifndef TESTS_UNIT_TEST_H
#define TESTS_UNIT_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tsan_start.h"

#undef stop  // a macro of cmocka 2, and a function of several tests

// cmocka hands its state to every test, and few have one.
#pragma GCC diagnostic ignored "-Wunused-parameter"

#endif
