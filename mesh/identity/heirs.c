// Heirs: how a mesh gets new sponsors when its only founder is lost.
//
// Only a founder's signature makes a sponsor, and a mesh has one founder. While the founder is present, her peer signs
// ordinary sponsor certificates for her heirs, and encrypts them in a box. The box's key is split into shares
// (mesh/identity/shamir.h) for the holders: members that she admitted herself, since a sponsor could admit any number
// of accomplices. Box, shares, each sealed for its holder, and a hash of each share are her *will*: one signed
// broadcast that every member keeps.
//
//   of a holder:
//   HOLDING --14 days without her--> MISSING --enough holders miss her--> GIVING --enough shares--> the box is open
//      ^                                |                                    |
//      '------ she is there, or has made another will ---------------------'
//
//   message order: WILL (founder) .. MISSES (each holder) .. SHARE (each holder that has said MISSES) .. the heirs take
//   their certificates out of the box, and are sponsors for members of any age.
//
// Invariants (tests/unit/mesh/heirs.c tests them from outside, in virtual time)
//   1. A holder reveals its share only when `threshold` holders, including itself, report that they miss her. That is
//      more than half of them, or two thirds if members may lie. So a holder with a wrong clock can't open the box, and
//      reveals nothing.
//   2. A statement is valid for one will. On each day that she is present, she makes a new will with a new key and new
//      shares, so older statements and shares are useless: if she returns after 13 days, the count starts again.
//   3. A clock is trusted for at most a day at a time: a jump, a pause, and a time for which this peer was stopped or
//      cut off count as one day at most.
//   4. Of two wills, the one with the higher edition counts, independent of their order and sender.
//   5. Shares are verified by their hashes.
//
// When members change, she makes a new will, without shares for members that left or were excluded. Their old
// shares can't open the new box. The certificates in the box never expire, since they are at most a day old when she is
// lost.
//
// Members that were offline receive everything later, because any member repeats a statement that hasn't been broadcast
// for an hour. A mesh of two has one holder, which opens the box alone, after the same time.
//
// Limits: `threshold` holders that conspire needn't wait (SECURITY.md). A part of the mesh that is cut off from her for
// 14 days regards her as lost; she can revoke the role by the council (unsponsor).
#include "mesh/identity/heirs.h"

#include <sodium.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "mesh/identity/heirs_words.h"
#include "mesh/identity/sealed_box.h"
#include "mesh/identity/shamir.h"

_Static_assert(HEIRS_SHARE_SIZE == crypto_secretbox_KEYBYTES, "the box has another key");
_Static_assert(HEIRS_SEALED_SIZE == HEIRS_SHARE_SIZE + SEALED_BOX_MORE, "sealed shares have another size");

enum { SAVED_VERSION = 1 };

// Parts of a day.
static uint64_t settle_ms(const struct heirs *h)  // she must have been away for so long while this peer looked
{
    return h->options.day_ms / 144;
}

static uint64_t repeat_ms(const struct heirs *h)
{
    return h->options.day_ms / 24;
}

void heirs_open(struct heirs *h, const struct heirs_options *options)
{
    check(options->day_ms && options->random);
    *h = (struct heirs){.options = *options, .sight = HEIRS_CUT_OFF};
}

uint32_t heirs_threshold(enum charter_fault_model model, uint32_t holders)
{
    return model == FAULT_BYZANTINE ? (2 * holders + 2) / 3 : holders / 2 + (holders > 0);
}

static uint32_t count_items(const struct heirs *h, const struct heirs_item *items)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < h->will.holder_count; i++) count += items[i].size > 0;
    return count;
}

uint32_t heirs_missing(const struct heirs *h)
{
    return count_items(h, h->misses);
}

uint32_t heirs_given(const struct heirs *h)
{
    return count_items(h, h->shares);
}

bool heirs_is_open(const struct heirs *h)
{
    return h->will.threshold && heirs_given(h) >= h->will.threshold;
}

static bool is_founder(const struct heirs *h)
{
    return charter_is_founder(h->options.charter, &h->options.key->id);
}

static uint32_t place_of(const struct heirs *h, const struct core_id *holder)
{
    uint32_t i = 0;
    while (i < h->will.holder_count && !id_equal(&h->will.holders[i], holder)) i++;
    return i;
}

// ---- what others say ----

static void forget_words(struct heirs *h)
{
    h->changed |= heirs_missing(h) || heirs_given(h);
    memset(h->misses, 0, sizeof h->misses);
    memset(h->shares, 0, sizeof h->shares);
}

static void take_will(struct heirs *h, struct slice bytes, const struct heirs_will *will, uint64_t now_ms)
{
    memmove(h->will_bytes, bytes.data, bytes.size);
    h->will_size = (uint32_t)bytes.size;
    h->heard_ms = now_ms;
    forget_words(h);
    h->will = *will;
    h->will.box.data = h->will_bytes + (will->box.data - bytes.data);
    h->away_ms = 0;
    h->certificate_size = 0;
    h->changed = true;
    if (!is_founder(h) || h->choice) return;
    heirs_name(h, will->choice, will->heirs, will->choice == HEIRS_NAMED ? will->heir_count : 0);  // her home was lost
}

static bool is_share(const struct heirs_will *will, uint32_t holder, const uint8_t share[HEIRS_SHARE_SIZE])
{
    const struct core_hash mark = hash_bytes(share, HEIRS_SHARE_SIZE);
    return hash_equal(&mark, &will->marks[holder]);
}

// Opens the box, and takes out this peer's certificate.
static void open_box(struct heirs *h)
{
    static const uint8_t nonce[crypto_secretbox_NONCEBYTES];  // each key closes one box
    const struct heirs_will *will = &h->will;
    uint8_t shares[HEIRS_HOLDERS_MAX * HEIRS_SHARE_SIZE], places[HEIRS_HOLDERS_MAX], key[HEIRS_SHARE_SIZE];
    uint8_t plain[HEIRS_STATEMENT_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < will->holder_count && count < will->threshold; i++) {
        if (!h->shares[i].size) continue;
        memcpy(shares + count * HEIRS_SHARE_SIZE, h->shares[i].share, HEIRS_SHARE_SIZE);
        places[count++] = (uint8_t)(i + 1);
    }
    if (count < will->threshold || will->box.size < crypto_secretbox_MACBYTES) return;
    shamir_join(shares, places, count, HEIRS_SHARE_SIZE, key);
    if (crypto_secretbox_open_easy(plain, will->box.data, will->box.size, nonce, key)) return;  // the founder's mistake
    struct reader r = reader_over(plain, will->box.size - crypto_secretbox_MACBYTES);
    while (!r.failed && r.at < r.size) {
        const struct slice bytes = read_slice(&r, CERTIFICATE_MAX);
        struct certificate c;
        if (r.failed || certificate_decode(bytes, &c) || !id_equal(&c.key, &h->options.key->id)) continue;
        memcpy(h->certificate, bytes.data, bytes.size);
        h->certificate_size = (uint32_t)bytes.size;
    }
}

static void take_item(struct heirs *h, struct slice bytes, const struct heirs_statement *statement, uint64_t now_ms)
{
    const uint32_t at = place_of(h, &statement->author);
    const bool gives = statement->kind == HEIRS_STATEMENT_SHARE;
    if (at == h->will.holder_count || bytes.size > HEIRS_ITEM_MAX || h->sight == HEIRS_THERE) return;
    if (gives && !is_share(&h->will, at, statement->share)) return;
    struct heirs_item *item = gives ? &h->shares[at] : &h->misses[at];
    const bool known = item->size > 0;
    item->heard_ms = now_ms;
    if (known) return;
    memcpy(item->bytes, bytes.data, bytes.size);
    memcpy(item->share, statement->share, HEIRS_SHARE_SIZE);
    item->size = (uint32_t)bytes.size;
    h->changed = true;
    if (gives && heirs_is_open(h)) open_box(h);
}

enum core_err heirs_check(const struct charter *charter, struct slice bytes)
{
    struct heirs_statement statement;
    return heirs_said_read(bytes, charter, &statement);
}

// As if it hadn't been broadcast for an hour: one of the members that know it will repeat it.
static void say_soon(struct heirs *h, uint64_t now_ms)
{
    const uint64_t long_ago_ms = now_ms > repeat_ms(h) ? now_ms - repeat_ms(h) : 1;
    if (now_ms >= h->heard_ms + settle_ms(h) && long_ago_ms < h->heard_ms) h->heard_ms = long_ago_ms;
}

void heirs_hear(struct heirs *h, struct slice bytes, uint64_t now_ms)
{
    struct heirs_statement statement;
    if (heirs_said_read(bytes, h->options.charter, &statement)) return;
    const bool will = statement.kind == HEIRS_STATEMENT_WILL;
    if (will && statement.edition > h->will.edition)
        take_will(h, bytes, &statement.will, now_ms);
    else if (statement.edition < h->will.edition)
        say_soon(h, now_ms);  // its author doesn't know the newest one
    else if (will && statement.edition == h->will.edition)
        h->heard_ms = now_ms;
    else if (statement.edition == h->will.edition)
        take_item(h, bytes, &statement, now_ms);
}

// ---- time ----

static void count_time(struct heirs *h, enum heirs_sight sight, uint64_t now_ms, uint64_t wall_ms)
{
    const uint64_t passed_ms = wall_ms > h->wall_ms ? wall_ms - h->wall_ms : 0;
    h->sight = sight;
    if (sight != HEIRS_AWAY) h->since_ms = 0;
    if (sight == HEIRS_CUT_OFF && h->wall_ms) return;  // at most a day of it counts, once others are there
    h->wall_ms = wall_ms;
    if (sight == HEIRS_THERE) h->away_ms = 0;
    if (sight != HEIRS_AWAY) return;
    if (!h->since_ms) h->since_ms = now_ms;
    h->away_ms += passed_ms < h->options.day_ms ? passed_ms : h->options.day_ms;
}

static void say_item(struct heirs *h, enum heirs_statement_kind kind, const uint8_t share[HEIRS_SHARE_SIZE],
                     uint64_t now_ms)
{
    struct heirs_statement statement = {.kind = kind, .edition = h->will.edition};
    uint8_t bytes[HEIRS_ITEM_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (share) memcpy(statement.share, share, HEIRS_SHARE_SIZE);
    heirs_said_write(&w, &statement, &h->options.charter->id, h->options.key);
    check(!w.overflowed);
    statement.author = h->options.key->id;
    take_item(h, (struct slice){bytes, w.size}, &statement, now_ms);
    (kind == HEIRS_STATEMENT_SHARE ? h->shares : h->misses)[place_of(h, &statement.author)].heard_ms = 0;
}

void heirs_tick(struct heirs *h, enum heirs_sight sight, uint64_t now_ms, uint64_t wall_ms)
{
    if (is_founder(h)) return;
    count_time(h, sight, now_ms, wall_ms);
    const uint32_t own = place_of(h, &h->options.key->id);
    if (sight == HEIRS_THERE && !heirs_is_open(h)) forget_words(h);
    if (sight != HEIRS_AWAY || own == h->will.holder_count || h->away_ms < HEIRS_DAYS * h->options.day_ms ||
        now_ms < h->since_ms + settle_ms(h))
        return;
    if (!h->misses[own].size) say_item(h, HEIRS_STATEMENT_MISSES, NULL, now_ms);
    if (h->shares[own].size || heirs_missing(h) < h->will.threshold) return;
    uint8_t share[HEIRS_SHARE_SIZE];
    const struct slice sealed = {h->will.sealed[own], HEIRS_SEALED_SIZE};
    if (!sealed_box_open(h->options.key, sealed, share) && is_share(&h->will, own, share))
        say_item(h, HEIRS_STATEMENT_SHARE, share, now_ms);
}

// ---- saying it again ----

// Each member waits a little longer than an hour, and another time than others do: one says it for all.
static bool is_due(const struct heirs *h, uint64_t heard_ms, uint32_t item, uint64_t now_ms)
{
    const uint8_t *chance = &h->options.key->id.bytes[item % (CORE_ID_SIZE - 1)];
    const uint64_t later_ms = repeat_ms(h) * (uint64_t)(chance[0] << 8 | chance[1]) / 65536;
    return !heard_ms || now_ms >= heard_ms + repeat_ms(h) + later_ms;
}

bool heirs_say(struct heirs *h, uint64_t now_ms, struct slice *bytes)
{
    if (h->will.edition && is_due(h, h->heard_ms, 0, now_ms)) {
        h->heard_ms = now_ms;
        *bytes = (struct slice){h->will_bytes, h->will_size};
        return true;
    }
    for (uint32_t i = 0; i < 2 * h->will.holder_count; i++) {
        struct heirs_item *item = i % 2 ? &h->shares[i / 2] : &h->misses[i / 2];
        if (!item->size || !is_due(h, item->heard_ms, i + 1, now_ms)) continue;
        item->heard_ms = now_ms;
        *bytes = (struct slice){item->bytes, item->size};
        return true;
    }
    return false;
}

// ---- HOME/heirs ----

size_t heirs_save(const struct heirs *h, uint8_t out[HEIRS_SAVED_MAX])
{
    struct writer w = writer_over(out, HEIRS_SAVED_MAX);
    write_u8(&w, SAVED_VERSION);
    write_u8(&w, (uint8_t)h->choice);
    write_u8(&w, (uint8_t)h->named_count);
    for (uint32_t i = 0; i < h->named_count; i++) write_id(&w, &h->named[i]);
    write_u64(&w, h->away_ms);
    write_u64(&w, h->wall_ms);
    write_slice(&w, (struct slice){h->will_bytes, h->will_size});
    for (uint32_t i = 0; i < h->will.holder_count; i++) {
        if (h->misses[i].size) write_slice(&w, (struct slice){h->misses[i].bytes, h->misses[i].size});
        if (h->shares[i].size) write_slice(&w, (struct slice){h->shares[i].bytes, h->shares[i].size});
    }
    check(!w.overflowed);
    return w.size;
}

enum core_err heirs_restore(struct heirs *h, struct slice bytes, uint64_t now_ms)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    struct core_id named[HEIRS_MAX];
    const uint8_t version = read_u8(&r), wish = read_u8(&r), count = read_u8(&r);
    if (version != SAVED_VERSION || wish > HEIRS_NONE || count > HEIRS_MAX) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < count; i++) named[i] = read_id(&r);
    const uint64_t away_ms = read_u64(&r), wall_ms = read_u64(&r);
    const struct slice will = read_slice(&r, HEIRS_STATEMENT_MAX);
    if (r.failed) return CORE_ERR_MALFORMED;
    heirs_name(h, (enum heirs_choice)wish, named, count);
    if (will.size) heirs_hear(h, will, now_ms);
    while (r.at < r.size && !r.failed) {
        const struct slice item = read_slice(&r, HEIRS_ITEM_MAX);
        if (!r.failed) heirs_hear(h, item, now_ms);
    }
    h->away_ms = away_ms;
    h->wall_ms = wall_ms;
    h->changed = false;
    return CORE_ERR_OK;
}
