#include "node/net/dial_history.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"

// The entry for this address, or else the one to replace.
static struct dial_note *place(struct dial_history *d, const struct core_id *id, const char *address)
{
    struct dial_note *oldest = &d->notes[0];
    for (int i = 0; i < DIAL_HISTORY_MAX; i++) {
        struct dial_note *note = &d->notes[i];
        if (note->reason && id_equal(&note->id, id) && strcmp(note->address, address) == 0) return note;
        if (oldest->reason && (!note->reason || note->at_ms < oldest->at_ms)) oldest = note;
    }
    return oldest;
}

void dial_history_event(struct dial_history *d, const struct link_event *e, uint64_t now_ms)
{
    check(e->reason < LINK_REASON_COUNT);
    if (e->kind == LINK_EVENT_UP)
        for (int i = 0; i < DIAL_HISTORY_MAX; i++)
            if (id_equal(&d->notes[i].id, &e->id)) d->notes[i].reason = LINK_NONE;
    const bool told = e->text && *e->text, refused = e->kind == LINK_EVENT_DOWN && told;
    if ((e->kind != LINK_EVENT_ADDRESS_FAILED && !refused) || e->reason == LINK_NONE) return;
    if (!refused && !strchr(e->address, ':')) return;  // a relayed path, which says nothing about the peer
    struct dial_note *note = place(d, &e->id, e->address);
    // A peer of 1.8 turns a key away for 30 s after it has heard another version from it.
    const bool is_echo = e->reason == LINK_TURNED_AWAY && note->reason == LINK_UNKNOWN_VERSION;
    if (is_echo && id_equal(&note->id, &e->id)) return;
    const bool same =
        note->reason == e->reason && id_equal(&note->id, &e->id) && strcmp(note->address, e->address) == 0;
    *note = (struct dial_note){
        .id = e->id, .reason = e->reason, .told_by_peer = told, .times = same ? note->times + 1 : 1, .at_ms = now_ms};
    snprintf(note->address, sizeof note->address, "%s", e->address);
}

bool dial_note_certain(const struct dial_note *note)
{
    return note->reason != LINK_HANDSHAKE || note->times > 1;
}
