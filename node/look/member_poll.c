#include "node/look/member_poll.h"

enum { ANSWER_MS = 1000 };

static void take_answer(void *context, const json_t *line)
{
    const struct member_poll_ask *ask = context;
    ask->poll->answered(ask->poll->context, ask->index, line);
}

static void end_ask(struct member_poll_ask *ask)
{
    if (ask->session.request) session_local_close(&ask->session);
    ask->session = (struct session){0};
}

static void ask_next(struct member_poll *p, struct member_poll_ask *ask, uint64_t now_ms)
{
    while (!ask->session.request && p->next < p->count) {
        ask->poll = p;
        ask->index = p->next++;
        ask->asked_ms = now_ms;
        json_t *request = p->request(p->context, ask->index);
        if (request) session_local(&ask->session, p->server, request, take_answer, NULL, ask);
        if (ask->session.phase == SESSION_ENDING) end_ask(ask);
    }
}

bool member_poll_tick(struct member_poll *p, uint64_t now_ms)
{
    bool awaits = false;
    for (struct member_poll_ask *ask = p->asks; ask < p->asks + MEMBER_POLL_ASKS; ask++) {
        if (ask->session.request) session_local_tick(&ask->session, now_ms);
        if (ask->session.phase == SESSION_ENDING || now_ms >= ask->asked_ms + ANSWER_MS) end_ask(ask);
        ask_next(p, ask, now_ms);
        awaits |= ask->session.request != NULL;
    }
    return !awaits;
}

void member_poll_close(struct member_poll *p)
{
    for (struct member_poll_ask *ask = p->asks; ask < p->asks + MEMBER_POLL_ASKS; ask++) end_ask(ask);
}
