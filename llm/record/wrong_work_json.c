#include "llm/record/wrong_work_json.h"

#include <stdio.h>

#include "core/check.h"
#include "core/json_values.h"

static json_t *message_of(const char *run, const struct wrong_work *w, const char *trainer)
{
    static const char *const causes[] = {
        [WRONG_WORK_FOUND] = "audits found it wrong",
        [WRONG_WORK_DISPUTED] =
            "it is disputed, since an audit differed and too few members agreed to tell who is right",
        [WRONG_WORK_UNAUDITED] = "it is unaudited, and audits have convicted that member of a wrong result"};
    return json_sprintf("run %.8s holds wrong work from round %llu on: an update of %s was summed, but %s", run,
                        (unsigned long long)w->round, trainer, causes[w->cause]);
}

static json_t *remedy_of(const char *run, const struct wrong_work *w, const char *trainer, uint64_t clean_round,
                         const char *place)
{
    char first[WRONG_WORK_TEXT_SIZE];
    if (w->cause == WRONG_WORK_DISPUTED)
        snprintf(first, sizeof first,
                 "train with a third member, so that audits can tell, or check that update by 'mycel runs verify %.8s' "
                 "on a third machine",
                 run);
    else
        snprintf(first, sizeof first, "stop the peer %s until its machine is repaired", trainer);
    if (clean_round == WRONG_WORK_NO_ROUND)
        return json_sprintf("%s. No clean round is kept %s, so start the training anew", first, place);
    return json_sprintf("%s. The latest clean round %s is %llu, and 'mycel train --from %.8s@%llu' goes on from it",
                        first, place, (unsigned long long)clean_round, run, (unsigned long long)clean_round);
}

json_t *wrong_work_describe(const struct core_hash *run, const struct wrong_work *w, const char *trainer,
                            uint64_t clean_round, const char *place)
{
    char id[2 * CORE_HASH_SIZE + 1];
    check(w->round > 0 && (clean_round < w->round || clean_round == WRONG_WORK_NO_ROUND));
    hex_encode(id, run->bytes, CORE_HASH_SIZE);
    json_t *clean = clean_round == WRONG_WORK_NO_ROUND ? json_null() : json_integer((json_int_t)clean_round);
    json_t *o = json_pack("{s:I, s:s, s:I, s:s, s:s, s:o, s:o, s:o, s:o}", "first_round", (json_int_t)w->round, "run",
                          id, "round", (json_int_t)w->round, "cause", wrong_cause_name(w->cause), "peer", trainer, "id",
                          json_id(&w->trainer), "clean_round", clean, "message", message_of(id, w, trainer), "remedy",
                          remedy_of(id, w, trainer, clean_round, place));
    check(o);  // members' names are UTF-8
    return o;
}
