// Proposals about the guests of a public mesh: the owners for whom the stewards vouch, and the mirrors.
#include <stdio.h>
#include <string.h>

#include "core/json_values.h"
#include "core/text.h"
#include "core/mirrors.h"
#include "node/control/control_server.h"
#include "node/council/council.h"
#include "node/home/self.h"

enum { ENTRY_SIZE = COUNCIL_OWNER_MAX + 2 * CORE_ID_SIZE + 2, LIST_MOST = 3584 };

#define ASK_GUEST "ask each guest for the `id` that `status --json` prints there"

// OWNER=ID, or with `withdraws` an ID alone. The owner's name stays in `entry`.
static bool read_vouch(const char *entry, bool withdraws, struct council_vouch *vouch)
{
    const char *equals = strchr(entry, '=');
    vouch->owner = (struct slice){(const uint8_t *)entry, equals ? (size_t)(equals - entry) : 0};
    const bool has_owner = vouch->owner.size && vouch->owner.size <= COUNCIL_OWNER_MAX;
    if (withdraws ? equals != NULL : !has_owner) return false;
    return text_is_plain(entry, vouch->owner.size) &&
           hex_decode(vouch->guest.bytes, CORE_ID_SIZE, equals ? equals + 1 : entry);
}

// Why an entry can't follow those in `earlier`; NULL: it can.
static const char *find_fault(const struct council_part *c, struct reader earlier, const struct council_vouch *vouch)
{
    for (struct council_vouch other; council_vouch_next(&earlier, &other);)
        if (id_equal(&other.guest, &vouch->guest)) return "repeats a guest";
    return roster_has(&c->self->revoked.roster, &vouch->guest) ? "names a steward" : NULL;
}

static bool read_vouches(const struct council_part *c, struct session *s, const char *text, struct council_proposal *p)
{
    static uint8_t bytes[COUNCIL_VOUCHED_MAX * (CORE_ID_SIZE + 4 + COUNCIL_OWNER_MAX)];
    struct writer w = writer_over(bytes, sizeof bytes);
    const bool withdraws = strcmp(session_text(s, "act"), "unvouch") == 0;
    for (uint32_t count = 0; *text || !count; count++) {
        char entry[ENTRY_SIZE + 1];
        struct council_vouch vouch;
        const size_t size = strcspn(text, ",");
        (void)snprintf(entry, sizeof entry, "%.*s", (int)size, text);
        if (count == COUNCIL_VOUCHED_MAX || !read_vouch(entry, withdraws, &vouch)) {
            session_fail(s, CORE_ERR_USAGE, ASK_GUEST,
                         "expected %s with all 64 digits, at most %d separated by commas; entry %u isn't that",
                         withdraws ? "ID" : "OWNER=ID", COUNCIL_VOUCHED_MAX, count + 1);
            return false;
        }
        const char *fault = find_fault(c, reader_over(bytes, w.size), &vouch);
        if (fault) {
            session_fail(s, CORE_ERR_USAGE, ASK_GUEST, "entry %u %s", count + 1, fault);
            return false;
        }
        council_vouch_write(&w, &vouch);
        text += size + strspn(text + size, ", ");
    }
    p->list = (struct slice){bytes, w.size};
    if (w.size <= LIST_MOST) return true;
    session_fail(s, CORE_ERR_USAGE, "divide them between two proposals", "so many long names don't fit one proposal");
    return false;
}

static bool read_mirrors(struct session *s, const char *text, struct council_proposal *p)
{
    static char spaced[MIRRORS_TEXT_SIZE + 1];
    struct mirrors mirrors;
    (void)snprintf(spaced, sizeof spaced, "%s", strcmp(text, "none") == 0 ? "" : text);
    for (char *comma; (comma = strchr(spaced, ','));) *comma = ' ';
    p->list = (struct slice){(const uint8_t *)spaced, strlen(spaced)};
    if (*text && mirrors_read(p->list, &mirrors)) return true;
    session_fail(s, CORE_ERR_USAGE, "give the address of a followed record's folder, or `none`",
                 "expected up to %d addresses like https://example.org/run, of at most %d bytes, separated by commas",
                 MIRRORS_MAX, MIRROR_SIZE - 1);
    return false;
}

bool council_guests_read(const struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *text = session_text(s, "of");
    if (!text || session_text(s, "to")) text = "";
    return p->act == COUNCIL_VOUCH ? read_vouches(c, s, text, p) : read_mirrors(s, text, p);
}

void council_guests_about(json_t *o, const struct council_proposal *p)
{
    json_t *list = json_array();
    struct reader r = reader_over(p->list.data, p->list.size);
    struct mirrors mirrors = {0};
    for (struct council_vouch v; p->act == COUNCIL_VOUCH && council_vouch_next(&r, &v);) {
        json_t *owner = v.owner.size ? json_stringn((const char *)v.owner.data, v.owner.size) : json_null();
        json_array_append_new(list, json_pack("{s:o, s:o}", "id", json_id(&v.guest), "owner", owner));
    }
    if (p->act == COUNCIL_MIRRORS && mirrors_read(p->list, &mirrors))
        for (uint32_t i = 0; i < mirrors.count; i++) json_array_append_new(list, json_string(mirrors.urls[i]));
    json_object_set_new(o, p->act == COUNCIL_VOUCH ? "guests" : "mirrors", list);
}
