#include "runs/train/taint.h"

#include <stdlib.h>

#include "core/check.h"
#include "core/signed.h"

#define SLOT(n) (UINT64_C(1) << (n))

enum { ROUNDS = AUDIT_LATE + 2, ACCOUNT_SIZE = CORE_ID_SIZE + 1 + 3 * 8 };

const char *wrong_cause_name(enum wrong_cause cause)
{
    static const char *const names[] = {
        [WRONG_WORK_FOUND] = "wrong", [WRONG_WORK_DISPUTED] = "disputed", [WRONG_WORK_UNAUDITED] = "unaudited"};
    check(cause >= WRONG_WORK_FOUND && cause <= WRONG_WORK_UNAUDITED);
    return names[cause];
}

void taint_close(struct taint *t)
{
    free(t->accounts);
    *t = (struct taint){0};
}

// ---- accounts ----

static struct taint_account *find_account(const struct taint *t, const struct core_id *trainer)
{
    for (uint32_t i = 0; i < t->count; i++)
        if (id_equal(&t->accounts[i].trainer, trainer)) return &t->accounts[i];
    return NULL;
}

static struct taint_account *add_account(struct taint *t, const struct core_id *trainer)
{
    if (t->count == t->capacity) {
        t->capacity = t->capacity ? 2 * t->capacity : RUN_MEMBERS_MAX;
        t->accounts = realloc(t->accounts, t->capacity * sizeof *t->accounts);
        check(t->accounts);
    }
    t->accounts[t->count] = (struct taint_account){.trainer = *trainer};
    return &t->accounts[t->count++];
}

static struct taint_account *account_of(struct taint *t, const struct core_id *trainer)
{
    struct taint_account *account = find_account(t, trainer);
    return account ? account : add_account(t, trainer);
}

bool taint_has_convicted(const struct taint *t, const struct core_id *id)
{
    const struct taint_account *account = find_account(t, id);
    return account && account->convicted;
}

// Enters a unit into its trainer's account, unless it is confirmed.
static void book(struct taint *t, const struct audited_round *e, uint32_t slot)
{
    const uint32_t at = e->round % ROUNDS;
    if (!(e->trained & ~e->confirmed & ~t->booked[at] & SLOT(slot))) return;
    t->booked[at] |= SLOT(slot);
    struct taint_account *account = account_of(t, &e->ids[slot]);
    if (!account->first || e->round + 1 < account->first) account->first = e->round + 1;
    account->units++;
    if (t->worth) account->worth += t->worth[at][slot];
}

void taint_enter(struct taint *t, const struct audits *a)
{
    t->booked[a->round % ROUNDS] = 0;
    const struct audited_round *oldest = audits_round_of(a, &(struct audit_unit){.late = AUDIT_LATE});
    for (uint32_t slot = 0; oldest && slot < RUN_MEMBERS_MAX; slot++) book(t, oldest, slot);
}

// ---- verdicts ----

// Of two units in one round, the one with the surer cause is named.
static void note(struct taint *t, uint64_t round, enum wrong_cause cause, const struct core_id *trainer)
{
    const struct wrong_work *first = &t->first;
    if (first->round && (first->round < round || (first->round == round && first->cause <= cause))) return;
    t->first = (struct wrong_work){round, cause, *trainer};
}

void taint_cut(struct taint *t, const struct audits *a)
{
    for (uint32_t late = 0; late <= AUDIT_LATE; late++) {
        const struct audited_round *e = audits_round_of(a, &(struct audit_unit){.late = late});
        for (uint32_t slot = 0; e && slot < RUN_MEMBERS_MAX; slot++) {
            if (e->wrong & SLOT(slot)) note(t, e->round + 1, WRONG_WORK_FOUND, &e->ids[slot]);
            if (e->disputed & SLOT(slot)) note(t, e->round + 1, WRONG_WORK_DISPUTED, &e->ids[slot]);
            if (e->trained & SLOT(slot) && audits_found(a, &e->ids[slot])) book(t, e, slot);
        }
    }
    for (uint32_t i = 0; i < a->found_count; i++) {
        struct taint_account *account = account_of(t, &a->found[i]);
        account->convicted = true;
        if (account->first) note(t, account->first, WRONG_WORK_UNAUDITED, &account->trainer);
    }
}

// ---- saved state ----
//
// u64 round, u8 cause, id; each u64 `booked`; u32 count, and for each account id, bool, u64 first, units, worth.

size_t taint_size(const struct taint *t)
{
    return 8 + 1 + CORE_ID_SIZE + sizeof t->booked + 4 + (size_t)t->count * ACCOUNT_SIZE;
}

void taint_write(struct writer *w, const struct taint *t)
{
    write_u64(w, t->first.round);
    write_u8(w, (uint8_t)t->first.cause);
    write_id(w, &t->first.trainer);
    for (uint32_t i = 0; i < ROUNDS; i++) write_u64(w, t->booked[i]);
    write_u32(w, t->count);
    for (uint32_t i = 0; i < t->count; i++) {
        const struct taint_account *account = &t->accounts[i];
        write_id(w, &account->trainer);
        write_u8(w, account->convicted);
        write_u64(w, account->first);
        write_u64(w, account->units);
        write_u64(w, account->worth);
    }
}

void taint_read(struct reader *in, struct taint *t)
{
    t->first.round = read_u64(in);
    t->first.cause = (enum wrong_cause)read_u8(in);
    t->first.trainer = read_id(in);
    if (t->first.round && (t->first.cause < WRONG_WORK_FOUND || t->first.cause > WRONG_WORK_UNAUDITED)) {
        t->first = (struct wrong_work){0};
        in->failed = true;
    }
    for (uint32_t i = 0; i < ROUNDS; i++) t->booked[i] = read_u64(in);
    t->count = 0;
    for (uint32_t left = read_u32(in); left > 0 && !in->failed; left--) {
        const struct core_id trainer = read_id(in);
        struct taint_account *account = add_account(t, &trainer);
        account->convicted = read_bool(in);
        account->first = read_u64(in);
        account->units = read_u64(in);
        account->worth = read_u64(in);
    }
}
