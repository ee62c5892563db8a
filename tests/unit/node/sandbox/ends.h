// Ends of sandboxed programs, for the tests of node/sandbox/.
//
// A lent program's session gets 1/28 of the processor time of each other busy one, such as a peer of the end-to-end
// cases. So a test's program is `dedicated` unless its priority is tested, and limits of time are only guards.
#ifndef TESTS_UNIT_NODE_SANDBOX_ENDS_H
#define TESTS_UNIT_NODE_SANDBOX_ENDS_H

#include "unit_test.h"

#include <stdio.h>

#include "node/sandbox/sandbox.h"

enum { GUARD_S = 600 };

static inline const char *end_text(struct sandbox_end end)
{
    static const char *const hows[] = {[SANDBOX_ENDED] = "by itself",
                                       [SANDBOX_LATE] = "at its time limit",
                                       [SANDBOX_MEMORY] = "at its memory limit",
                                       [SANDBOX_DISK] = "at its disk limit",
                                       [SANDBOX_CANCELLED] = "cancelled"};
    static char text[2 * SANDBOX_WHY_SIZE];
    snprintf(text, sizeof text, "the program ended %s, with status %u and %llu bytes of memory (%s)", hows[end.how],
             end.code, (unsigned long long)end.memory_bytes, end.why);
    return text;
}

// These are macros, so that a failure names the test's line.
#define assert_ended(end_, is_wanted)                     \
    do {                                                  \
        const struct sandbox_end seen = (end_);           \
        if (!(is_wanted)) fail_msg("%s", end_text(seen)); \
    } while (0)
#define assert_exit(end_, code_) assert_ended(end_, seen.how == SANDBOX_ENDED && seen.code == (code_))
#define assert_how(end_, how_)   assert_ended(end_, seen.how == (how_))

#endif
