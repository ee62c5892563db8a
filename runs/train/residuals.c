#include "runs/train/residuals.h"

#include <string.h>

#include "core/check.h"
#include "core/signed.h"

void residuals_cut(struct residuals *r, const struct manifest *m, const struct cut *cut)
{
    memset(r->pending, 0, sizeof r->pending);
    if (!m->sparse) return;
    memcpy(r->pending, r->counted, sizeof r->pending);
    for (uint32_t i = 0; i < cut->count; i++) {
        struct commit c;
        const enum core_err err = commit_read(cut->commits[i], &c);
        check(!err);  // cut_decode has checked it
        if (c.tokens) r->pending[c.slot] = (struct residual_link){c.trainer, c.round, *commit_residual_after(&c)};
    }
}

static bool has_withheld(const struct residuals *r, const struct core_id *trainer)
{
    for (uint32_t i = 0; i < r->withholder_count; i++)
        if (id_equal(&r->withholders[i], trainer)) return true;
    return r->withholder_count == RUN_MEMBERS_MAX;
}

void residuals_enter(struct residuals *r, const struct audits *audits)
{
    memcpy(r->counted, r->pending, sizeof r->counted);
    if (audits->withheld && !has_withheld(r, &audits->withholder))
        r->withholders[r->withholder_count++] = audits->withholder;
}

struct core_hash residuals_next(const struct residuals *r, const struct manifest *m, uint32_t slot,
                                const struct core_id *trainer)
{
    check(slot < RUN_MEMBERS_MAX);
    const struct residual_link *last = &r->counted[slot];
    const bool is_recent =
        m->round - last->round <= RESIDUAL_AGE_MOST && m->round / RESIDUAL_ROUNDS == last->round / RESIDUAL_ROUNDS;
    const bool goes_on = m->sparse && is_recent && id_equal(&last->trainer, trainer) && !has_withheld(r, trainer);
    return goes_on ? last->root : (struct core_hash){0};
}

bool residuals_allow(const struct residuals *r, const struct manifest *m, const struct commit *c)
{
    if (!m->sparse) return true;
    if (c->shard_count < commit_hash_count(1, true)) return false;
    const struct core_hash allowed = residuals_next(r, m, c->slot, &c->trainer);
    return hash_is_zero(commit_residual_before(c)) || hash_equal(commit_residual_before(c), &allowed);
}

// ---- saved state: u8 count and the withholders; by slot a bool, and where it is true the link ----

void residuals_write(struct writer *w, const struct residuals *r)
{
    write_u8(w, (uint8_t)r->withholder_count);
    for (uint32_t i = 0; i < r->withholder_count; i++) write_id(w, &r->withholders[i]);
    for (const struct residual_link *link = r->counted; link < r->counted + RUN_MEMBERS_MAX; link++) {
        write_u8(w, !hash_is_zero(&link->root));
        if (hash_is_zero(&link->root)) continue;
        write_id(w, &link->trainer);
        write_u64(w, link->round);
        write_hash(w, &link->root);
    }
}

void residuals_read(struct reader *in, struct residuals *r)
{
    *r = (struct residuals){0};
    const uint32_t count = read_u8(in);
    in->failed |= count > RUN_MEMBERS_MAX;
    while (r->withholder_count < count && !in->failed) r->withholders[r->withholder_count++] = read_id(in);
    for (struct residual_link *link = r->counted; link < r->counted + RUN_MEMBERS_MAX; link++) {
        if (!read_bool(in)) continue;
        link->trainer = read_id(in);
        link->round = read_u64(in);
        link->root = read_hash(in);
    }
}
