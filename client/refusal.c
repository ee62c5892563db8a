#include "client/refusal.h"

#include <stdbool.h>
#include <string.h>

#include "core/check.h"

_Static_assert(REFUSAL_STARTING == 6 && REFUSAL_LACKS_PYTHON == 10 && REFUSALS == 18,
               "as python/mycel/_base/_refusals.py");

static const char *const words[REFUSALS] = {
    [REFUSAL_LENDS_NOTHING] = "lends nothing to tasks",
    [REFUSAL_LENDS_TO_OTHERS] = "lends itself to others",
    [REFUSAL_OFFER_CHANGED] = "has changed its files since it offered them",
    [REFUSAL_OFFER_CLOSED] = "can't open its files since its restart, and must offer them again",
    [REFUSAL_NO_FILES] = "has too few open files",
    [REFUSAL_STARTING] = "is trying its sandbox",
    [REFUSAL_SILENT] = "doesn't answer",
    [REFUSAL_CANT_FETCH] = "can't fetch",
    [REFUSAL_TOO_OLD] = "has no 'mycel:",
    [REFUSAL_LACKS_PYTHON] = "has no 'python3.",
    [REFUSAL_BROKEN_PYTHON] = "can't start your Python: ",
    [REFUSAL_TOTAL_TOO_LARGE] = "the total has more than",
    [REFUSAL_NO_VECTOR] = "no program gave a vector",
    [REFUSAL_CANCELLED_JOB] = "has cancelled the job",
    [REFUSAL_OWNERS_TASKS] = "runs its owner's tasks",
    [REFUSAL_GPU_WITHDRAWN] = "has withdrawn its GPU",
    [REFUSAL_APPARMOR] = "has no working sandbox, since AppArmor restricts namespaces",
};

const char *refusal_words(enum task_refusal refusal)
{
    check(refusal > REFUSAL_OTHER && refusal < REFUSALS);
    return words[refusal];
}

enum task_refusal refusal_of(const char *why)
{
    for (enum task_refusal refusal = REFUSAL_OTHER + 1; refusal < REFUSALS; refusal++) {
        const size_t size = strlen(words[refusal]);
        const bool may_have_details = refusal >= REFUSAL_SILENT;
        if (strncmp(why, words[refusal], size) == 0 && (may_have_details || !why[size])) return refusal;
    }
    return REFUSAL_OTHER;
}

int mycel_has_refusal(const char *message, enum task_refusal refusal)
{
    return refusal > REFUSAL_OTHER && refusal < REFUSALS && strstr(message, words[refusal]);
}
