#include "runs/train/public/public_work.h"

enum { RETRY_FIRST_MS = 250, RETRY_DOUBLINGS = 7 };

bool public_request_ends(struct public_request *r, const struct public_work_result *result, uint64_t now_ms)
{
    if (!r->serial || r->serial != result->serial) return false;
    const uint32_t doublings = r->failures < RETRY_DOUBLINGS ? r->failures : RETRY_DOUBLINGS;
    r->serial = 0;
    r->retry_ms = result->err ? now_ms + ((uint64_t)RETRY_FIRST_MS << doublings) : 0;
    r->failures = result->err ? r->failures + 1 : 0;
    return true;
}
