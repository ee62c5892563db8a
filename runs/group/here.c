// Peers' statements about themselves: which of their programs want a rank, and their site. A peer repeats its own until
// the epoch agrees with it, so nothing is said while nobody comes or goes. A member of a group with `ranks` also
// reports a late program, until the group has ended.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/group/group_parts.h"

enum { SAY_MS = 1500 };

// ---- other peers ----

const struct group_here *group_here_of(const struct group_job *g, const struct core_id *id)
{
    for (uint32_t i = 0; i < g->here_count; i++)
        if (id_equal(&g->heres[i].id, id)) return &g->heres[i];
    return NULL;
}

// A new entry, if need be in place of the peer that has been silent for longest and isn't a member.
static struct group_here *make_entry(struct group_job *g)
{
    if (!g->heres) g->heres = calloc(GROUP_HERES, sizeof *g->heres);
    if (!g->heres) return NULL;
    if (g->here_count < GROUP_HERES) return &g->heres[g->here_count++];
    struct group_here *oldest = NULL;
    for (uint32_t i = 0; i < GROUP_HERES; i++) {
        struct group_here *h = &g->heres[i];
        if (!group_epoch_find(&g->now, &h->id) && (!oldest || h->heard_ms < oldest->heard_ms)) oldest = h;
    }
    return oldest;  // there are more entries than members
}

static void note(struct group_job *g, const struct group_here *said)
{
    struct group_here *h = (struct group_here *)(uintptr_t)group_here_of(g, &said->id);
    const bool older = h && (said->life < h->life || (said->life == h->life && said->place < h->place));
    if (older) return;
    if (!h) h = make_entry(g);
    if (h) *h = *said;
}

void group_here_heard(struct group_job *g, const struct statement *word)
{
    struct group_here said;
    if (!chain_votes(g->job->chain, group_self(g)) || !group_here_read(word->body, &said)) return;
    said.id = word->author;
    said.place = word->place;
    said.heard_ms = g->job->now_ms;
    note(g, &said);
}

void group_late_heard(struct group_job *g, const struct core_id *member)
{
    const struct group_member *m = group_epoch_find(&g->now, member);
    if (m && m->program_count && g->spec.ranks) g->late |= GROUP_SLOT(m->of.slot);
}

// ---- this peer ----

static bool is_among(const struct group_program *programs, uint32_t count, uint64_t number)
{
    for (uint32_t i = 0; i < count; i++)
        if (programs[i].number == number) return true;
    return false;
}

static bool is_late(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    return own && g->late & GROUP_SLOT(own->of.slot);
}

bool group_has_all(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    for (uint32_t i = 0; own && g->spec.ranks && i < own->program_count; i++)
        if (!is_among(g->programs, g->program_count, own->programs[i].number)) return false;
    return own && own->program_count && !is_late(g);
}

bool group_rank_is_lost(const struct job *job, uint64_t program)
{
    const struct group_job *g = job->own;
    return is_among(g->lost, g->lost_count < GROUP_PROGRAMS_MAX ? g->lost_count : GROUP_PROGRAMS_MAX, program);
}

void group_programs_told(struct group_job *g, const struct group_told *told)
{
    g->attached = told->program_count > 0;
    g->program_count = 0;
    for (uint32_t i = 0; i < told->program_count && i < GROUP_PROGRAMS_MAX; i++)
        if (!group_rank_is_lost(g->job, told->programs[i].number)) g->programs[g->program_count++] = told->programs[i];
    // Those that were too slow have left: newcomers aren't blamed for it.
    if (g->owed == GROUP_TIMED_OUT && g->program_count == told->program_count) g->owed = GROUP_OK;
    g->keys.own = told->mask_key;
    if (!g->program_count || !told->called) g->called = false;
    g->say_ms = 0;
}

static void lose(struct group_job *g, uint32_t at)
{
    g->lost[g->lost_count++ % GROUP_PROGRAMS_MAX] = g->programs[at];
    g->programs[at] = g->programs[--g->program_count];
    g->say_ms = 0;
}

bool group_programs_lose(struct group_job *g, const struct group_member *before)
{
    const uint32_t count = g->program_count;
    const struct group_member *own = group_own(g);
    for (uint32_t i = g->program_count; i-- > 0;) {
        const uint64_t number = g->programs[i].number;
        const bool now = own && is_among(own->programs, own->program_count, number);
        if (!now && is_among(before->programs, before->program_count, number)) lose(g, i);
    }
    return g->program_count < count;
}

void group_programs_lose_all(struct group_job *g)
{
    while (g->program_count) lose(g, 0);
}

bool group_programs_replaced(const struct group_job *g, const struct group_member *before)
{
    const struct group_member *own = group_own(g);
    for (uint32_t i = 0; own && i < own->program_count; i++)
        if (is_among(before->programs, before->program_count, own->programs[i].number)) return false;
    return own && own->program_count;
}

// Programs that lost their rank get none again, whatever their peers have said. That they have left may still be on its
// way, and who doesn't decide never hears it. For the same reason a statement may lack programs that have just got
// their ranks, which it would cost them. If they have left, their peer says so again.
void group_heres_follow(struct group_job *g, const struct group_epoch *before)
{
    for (uint32_t i = 0; i < g->here_count; i++) {
        struct group_here *h = &g->heres[i];
        const struct group_member *had = group_epoch_find(before, &h->id), *has = group_epoch_find(&g->now, &h->id);
        uint32_t kept = 0;
        for (uint32_t k = 0; k < h->program_count; k++) {
            const uint64_t number = h->programs[k].number;
            const bool now = has && is_among(has->programs, has->program_count, number);
            const bool lost = had && is_among(had->programs, had->program_count, number) && !now;
            if (!lost) h->programs[kept++] = h->programs[k];
        }
        for (uint32_t k = 0; has && k < has->program_count && kept < GROUP_PROGRAMS_MAX; k++) {
            const uint64_t number = has->programs[k].number;
            const bool came = !had || !is_among(had->programs, had->program_count, number);
            if (came && !is_among(h->programs, kept, number)) h->programs[kept++] = has->programs[k];
        }
        h->program_count = kept;
    }
}

static struct group_here own_state(const struct group_job *g)
{
    const struct job_options *o = g->job->options;
    struct group_here h = {.id = *group_self(g),
                           .place = o->unix_ms + g->job->now_ms,
                           .life = g->life,
                           .heard_ms = g->job->now_ms,
                           .leaves = g->job->leaving};
    h.at = (struct run_member){.host = o->host, .weight = run_line_class(*o->line), .dialable = o->dialable};
    o->place_of(o->context, &h.at.site, h.at.at);
    h.program_count = h.leaves ? 0 : g->program_count;
    memcpy(h.programs, g->programs, sizeof h.programs);
    return h;
}

static bool has_moved(const struct group_job *g, const struct group_member *own)
{
    uint64_t site;
    int32_t at[TREE_AXES];
    g->job->options->place_of(g->job->options->context, &site, at);
    return own->program_count && site != own->of.site;
}

// Is the epoch as this peer wants it?
static bool agrees(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    const bool leaves = g->job->leaving;
    if (!own) return leaves || !g->program_count;
    if (leaves || own->program_count != g->program_count || has_moved(g, own)) return false;
    for (uint32_t i = 0; i < g->program_count; i++)
        if (!is_among(own->programs, own->program_count, g->programs[i].number)) return false;
    return own->of.silent || !own->program_count || own->life == g->life;
}

void group_say(const struct group_job *g, enum group_says what, struct slice body, struct outbox *out)
{
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement word = {
        .run = g->job->run, .place = g->job->options->unix_ms + g->job->now_ms, .what = (uint16_t)what, .body = body};
    statement_encode(&w, &word, g->job->options->key);
    check(!w.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
}

static void say_here(struct group_job *g, struct outbox *out)
{
    const struct group_here h = own_state(g);
    uint8_t body[STATEMENT_BODY];
    struct writer said = writer_over(body, sizeof body);
    group_here_write(&said, &h);
    check(!said.overflowed);
    if (chain_votes(g->job->chain, &h.id)) note(g, &h);
    group_say(g, GROUP_SAYS_HERE, (struct slice){body, said.size}, out);
}

void group_here_tell(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    if (group_ended(g) || (agrees(g) && !is_late(g))) return;
    if (now_ms < g->say_ms) {
        group_wake(g, g->say_ms);
        return;
    }
    if (is_late(g)) group_say(g, GROUP_SAYS_LATE, (struct slice){0}, out);
    if (!agrees(g)) say_here(g, out);
    g->say_ms = now_ms + SAY_MS;
    group_wake(g, g->say_ms);
}
