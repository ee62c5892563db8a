#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/queue/crew_parts.h"
#include "client/explain.h"

enum { DIGITS_LEAST = 8 };  // of an id

struct listing {
    struct crew *crew;
    uint32_t *matches;  // by word of MYCEL_HOLDERS
};

// ---- MYCEL_HOLDERS ----

bool crew_read_allowed(struct crew *c)
{
    const char *text = getenv("MYCEL_HOLDERS");
    if (!text) return true;
    if (!(c->allowed = calloc(strlen(text) / 2 + 1, sizeof *c->allowed)))
        return !explain(MYCEL_NO_MEMORY, "out of memory");
    for (size_t size; *(text += strspn(text, ", ")); text += size) {
        struct crew_allowed *a = &c->allowed[c->allowed_count++];
        size = strcspn(text, ", ");
        if (size >= sizeof a->word)
            return !explain(MYCEL_USAGE, "invalid MYCEL_HOLDERS: a name has over 64 characters");
        memcpy(a->word, text, size);
        a->is_resolved = hex_decode(a->id, sizeof a->id, a->word);
    }
    return c->allowed_count ||
           !explain(MYCEL_USAGE, "invalid MYCEL_HOLDERS: expected names or ids of members, with commas");
}

static void match_member(void *context, const struct mycel_member *found)
{
    const struct listing *l = context;
    char digits[65];
    hex_encode(digits, found->id, sizeof found->id);
    for (uint32_t k = 0; k < l->crew->allowed_count; k++) {
        struct crew_allowed *a = &l->crew->allowed[k];
        const bool begins_id = strlen(a->word) >= DIGITS_LEAST && strncmp(digits, a->word, strlen(a->word)) == 0;
        if (a->is_resolved || (!begins_id && strcmp(a->word, found->name) != 0)) continue;
        memcpy(a->id, found->id, sizeof a->id);
        l->matches[k]++;
    }
}

// Anybody may take a name, so each must fit exactly one member, and no member is asked until all do.
static void resolve_allowed(struct crew *c)
{
    uint32_t unresolved = 0;
    for (uint32_t k = 0; k < c->allowed_count; k++) unresolved += !c->allowed[k].is_resolved;
    struct listing l = {c, unresolved ? calloc(c->allowed_count, sizeof *l.matches) : NULL};
    if (!unresolved) return;
    c->recruiter.trouble_error =
        l.matches ? mycel_members(c->q->m, match_member, &l) : explain(MYCEL_NO_MEMORY, "out of memory");
    if (c->recruiter.trouble_error) snprintf(c->recruiter.trouble, sizeof c->recruiter.trouble, "%s", mycel_explain());
    for (uint32_t k = 0; k < c->allowed_count && l.matches && !c->recruiter.trouble_error; k++) {
        struct crew_allowed *a = &c->allowed[k];
        if ((a->is_resolved |= l.matches[k] == 1)) continue;
        c->recruiter.trouble_error = l.matches[k] ? MYCEL_USAGE : MYCEL_NOT_FOUND;
        snprintf(c->recruiter.trouble, sizeof c->recruiter.trouble,
                 l.matches[k] ? "MYCEL_HOLDERS: several members are called '%s'; give an id"
                              : "MYCEL_HOLDERS: member '%s' not found; 'mycel peers' lists them",
                 a->word);
    }
    free(l.matches);
}

static bool is_allowed(const struct crew *c, const uint8_t id[32])
{
    for (const struct crew_allowed *a = c->allowed; a < c->allowed + c->allowed_count; a++)
        if (memcmp(a->id, id, sizeof a->id) == 0) return true;
    return !c->allowed_count;
}

// ---- the list ----

static void note_member(void *context, const struct mycel_member *found)
{
    struct crew *c = context;
    recruiter_note_member(&c->recruiter, found, is_allowed(c, found->id));
}

void crew_list_members(void *crew)
{
    struct crew *c = crew;
    resolve_allowed(c);
    if (c->recruiter.trouble_error) return;
    recruiter_forget_members(&c->recruiter);
    if (!mycel_members(c->q->m, note_member, c)) return;
    c->recruiter.trouble_error = MYCEL_NO_PEER;
    snprintf(c->recruiter.trouble, sizeof c->recruiter.trouble, "%s", mycel_explain());
}
