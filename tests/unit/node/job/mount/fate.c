// A draft's fate for every combination of facts, held against the promises of docs/files.md and docs/network.md. The
// fate is first played on a model of the disk, so a promise speaks of bytes and paths, and not of the decision's terms.
#include "node/job/mount/server/fate.h"

#include "unit_test.h"

// The places of a version's bytes.
enum whereabouts { GONE, AT_PATH, WAITING, KEPT };

struct result {
    enum whereabouts draft;
    enum whereabouts occupant;  // GONE also if the path had none, or the draft itself
    enum whereabouts former;    // the file that the draft has replaced earlier
    bool has_same_inode;        // The path still has its occupant's.
    bool is_refused;
};

static bool ends(const struct folder_facts *f)
{
    return f->occasion != OCCASION_SHOWN && f->occasion != OCCASION_LOCKED && f->occasion != OCCASION_RENAMED;
}

static bool is_unfinished(const struct folder_facts *f)
{
    return f->occasion == OCCASION_INTERRUPTED || f->occasion == OCCASION_KILLED || f->occasion == OCCASION_ABANDONED;
}

static bool is_placed(const struct folder_facts *f)
{
    return f->state == DRAFT_PLACED || f->state == DRAFT_PLACED_OVER_EMPTY;
}

static bool has_other_file(const struct folder_facts *f)
{
    return f->occupant == OCCUPANT_FILE || f->occupant == OCCUPANT_READ_ONLY_FILE;
}

static bool has_old_bytes(const struct folder_facts *f)
{
    return has_other_file(f) && f->occupant_size != SIZE_EMPTY;
}

// At home, all programs share a lock file's inode, and each opening truncates it.
static bool is_held_lock_file(const struct folder_facts *f)
{
    return f->is_locked && f->occupant_size <= SIZE_OF_LOCK_FILE && f->size <= SIZE_OF_LOCK_FILE;
}

static bool meets_lower_rank(const struct folder_facts *f)
{
    return f->state == DRAFT_OVERTAKEN || (has_other_file(f) && f->author == AUTHOR_LOWER_RANK);
}

// ---- the model ----

static enum whereabouts settle_former(const struct folder_facts *f, const struct folder_fate *fate)
{
    if (!ends(f)) return WAITING;
    if (fate->keeps_formers) return KEPT;
    return fate->is_undoable ? WAITING : GONE;
}

static enum whereabouts replace_occupant(const struct folder_facts *f, const struct folder_fate *fate)
{
    switch (fate->old) {
    case OLD_SPARED: return settle_former(f, fate);
    case OLD_OTHERS: return ends(f) ? KEPT : WAITING;
    case OLD_LOSES: return KEPT;
    case OLD_RESTAGED: return WAITING;
    default: return GONE;
    }
}

static struct result play(const struct folder_facts *f, const struct folder_fate *fate)
{
    struct result r = {.draft = ends(f) ? GONE : WAITING, .has_same_inode = true};
    if (is_placed(f)) r.draft = AT_PATH;
    if (f->occupant != OCCUPANT_NONE && f->occupant != OCCUPANT_SELF) r.occupant = AT_PATH;
    if (f->has_former) r.former = settle_former(f, fate);
    switch (fate->move) {
    case MOVE_NONE: break;
    case MOVE_REFUSE: r.is_refused = true; break;
    case MOVE_WITHDRAW: r.draft = WAITING; break;
    case MOVE_JOIN: r.draft = GONE; break;
    case MOVE_LOSE: r.draft = KEPT; break;
    case MOVE_OVERWRITE:
        r.draft = AT_PATH;
        r.occupant = fate->old == OLD_LOSES ? KEPT : GONE;
        break;
    case MOVE_PLACE:
        r.draft = AT_PATH;
        r.occupant = replace_occupant(f, fate);
        r.has_same_inode = false;
        break;
    case MOVE_SET_ASIDE:
        r.draft = KEPT;
        if (is_placed(f) && f->has_former) r.former = AT_PATH;
        break;
    }
    return r;
}

// ---- all inputs ----

// Takes the next digit of a combination's number.
static unsigned take(unsigned *number, unsigned count)
{
    const unsigned digit = *number % count;
    *number /= count;
    return digit;
}

// False: there is no further combination.
static bool make_facts(unsigned number, struct folder_facts *f)
{
    static const enum folder_draft_state states[] = {DRAFT_STAGED, DRAFT_AWAITS_BYTE, DRAFT_OVERTAKEN, DRAFT_PLACED,
                                                     DRAFT_PLACED_OVER_EMPTY};
    bool *const flags[] = {&f->stays_open, &f->history.was_synced, &f->history.was_shared, &f->history.was_renamed,
                           &f->has_error,  &f->has_former,         &f->is_other_draft,     &f->is_equal,
                           &f->is_locked,  &f->has_writer};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) *flags[i] = take(&number, 2);
    f->occasion = take(&number, OCCASION_COUNT);
    f->state = states[take(&number, sizeof states / sizeof *states)];
    f->size = take(&number, SIZE_COUNT);
    f->occupant = take(&number, OCCUPANT_COUNT);
    f->occupant_size = take(&number, SIZE_COUNT);
    f->author = take(&number, AUTHOR_COUNT);
    return !number;
}

// Only facts that contradict each other are left out.
static bool is_possible(const struct folder_facts *f)
{
    if (f->occasion == OCCASION_RENAMED && !f->history.was_renamed) return false;
    if (f->occupant == OCCUPANT_NONE && (f->occupant_size != SIZE_EMPTY || f->is_locked)) return false;
    if (!has_other_file(f) && (f->is_other_draft || f->is_equal || f->has_writer)) return false;
    if (f->is_equal && (f->size != f->occupant_size || f->author != AUTHOR_HIGHER_RANK)) return false;
    if (f->author == AUTHOR_OTHER_PROGRAM && f->occupant_size == SIZE_EMPTY) return false;
    if (f->occupant != OCCUPANT_SELF) return true;
    if (f->occasion == OCCASION_RENAMED) return false;
    return is_placed(f) && f->size == f->occupant_size && f->author == AUTHOR_EARLIER;
}

enum verdict { UNCONCERNED, HOLDS, BROKEN };

static enum verdict holds_if(bool condition)
{
    return condition ? HOLDS : BROKEN;
}

// ---- the promises ----

#define PROMISE(name) \
    static enum verdict name(const struct folder_facts *f, const struct folder_fate *fate, const struct result *r)

PROMISE(a_finished_file_takes_its_path)
{
    if (!ends(f) || is_unfinished(f) || meets_lower_rank(f)) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH || (f->size == SIZE_EMPTY && f->stays_open && r->has_same_inode));
}

PROMISE(a_finished_save_leaves_nothing_to_keep)
{
    const bool is_alone = f->author == AUTHOR_EARLIER && !f->has_writer && !f->is_other_draft;
    if (f->occasion != OCCASION_FINISHED || !is_alone || meets_lower_rank(f)) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH && r->former == GONE && (is_placed(f) || r->occupant == GONE));
}

PROMISE(no_draft_ends_with_its_bytes_lost)
{
    if (!ends(f) || f->size == SIZE_EMPTY) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH || r->draft == KEPT);
}

PROMISE(a_large_file_takes_its_path_whole)
{
    if (f->size != SIZE_LARGE) return UNCONCERNED;
    return holds_if(fate->move != MOVE_OVERWRITE);
}

PROMISE(only_shared_files_are_overwritten_in_place)
{
    if (fate->move != MOVE_OVERWRITE || !has_old_bytes(f)) return UNCONCERNED;
    return holds_if(f->is_locked || f->has_writer || f->stays_open || f->size == SIZE_EMPTY);
}

PROMISE(fsync_gives_a_file_its_path)
{
    const bool is_shown = f->occasion == OCCASION_SHOWN;
    const bool is_moved = f->occasion == OCCASION_RENAMED && f->history.was_synced && !f->has_error;
    if (!(is_shown || is_moved) || meets_lower_rank(f)) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH);
}

PROMISE(an_unsynced_or_failed_file_waits_after_its_rename)
{
    if (f->occasion != OCCASION_RENAMED || (f->history.was_synced && !f->has_error)) return UNCONCERNED;
    return holds_if(r->draft == WAITING && r->has_same_inode);
}

PROMISE(the_lowest_ranks_version_stays)
{
    if (!meets_lower_rank(f) || !has_old_bytes(f)) return UNCONCERNED;
    return holds_if(r->occupant == AT_PATH);
}

PROMISE(a_higher_ranks_differing_version_is_kept)
{
    if (f->author != AUTHOR_HIGHER_RANK || !has_old_bytes(f) || f->is_equal) return UNCONCERNED;
    return holds_if(r->occupant != GONE && !fate->may_overwrite);
}

// A rename replaces it at home, too.
PROMISE(another_programs_version_is_kept)
{
    if (f->author != AUTHOR_OTHER_PROGRAM || !has_old_bytes(f) || f->history.was_renamed) return UNCONCERNED;
    return holds_if(r->occupant != GONE && !fate->may_overwrite);
}

PROMISE(no_open_or_unfinished_file_destroys_an_earlier_version)
{
    const bool is_open = f->occasion == OCCASION_SHOWN || f->occasion == OCCASION_LOCKED;
    if (!is_open && !is_unfinished(f)) return UNCONCERNED;
    if (f->has_former && r->former == GONE) return BROKEN;
    if (!has_old_bytes(f) || is_held_lock_file(f)) return UNCONCERNED;
    return holds_if(r->occupant != GONE && !fate->may_overwrite);
}

PROMISE(a_killed_or_lost_save_does_not_replace_the_last_checkpoint)
{
    const bool is_torn = f->occasion == OCCASION_KILLED || f->occasion == OCCASION_ABANDONED;
    if (!is_torn || f->history.was_synced || f->history.was_shared) return UNCONCERNED;
    if (f->occupant == OCCUPANT_SELF && f->has_former) return holds_if(r->former == AT_PATH && r->draft == KEPT);
    return has_old_bytes(f) ? holds_if(r->occupant == AT_PATH) : UNCONCERNED;
}

PROMISE(a_lost_save_leaves_even_a_free_path)
{
    const bool has_claim = f->history.was_synced || f->history.was_shared || f->is_locked;
    const bool is_elsewhere = is_placed(f) && f->occupant != OCCUPANT_SELF;
    if (f->occasion != OCCASION_ABANDONED || has_claim || is_elsewhere || f->size == SIZE_EMPTY) return UNCONCERNED;
    return holds_if(r->draft == KEPT);
}

PROMISE(an_unfinished_file_that_was_synced_or_shared_keeps_its_path)
{
    const bool has_claim = f->history.was_synced || f->history.was_shared;
    if (!is_unfinished(f) || !has_claim || f->occupant != OCCUPANT_SELF) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH && (!f->has_former || r->former == KEPT));
}

PROMISE(an_interrupted_file_takes_its_path_as_does_a_killed_one_that_replaces_nothing)
{
    const bool replaces_nothing = f->occupant_size == SIZE_EMPTY || f->occupant == OCCUPANT_SELF;
    const bool is_harmless = f->occasion == OCCASION_KILLED && replaces_nothing && !f->has_former;
    if (f->occasion != OCCASION_INTERRUPTED && !is_harmless) return UNCONCERNED;
    if (meets_lower_rank(f) || f->size == SIZE_EMPTY) return UNCONCERNED;
    return holds_if(r->draft == AT_PATH);
}

// A file that others have open is shared with them, as at home.
PROMISE(a_provisional_save_can_be_taken_back)
{
    const bool is_vouched_for = f->history.was_synced || f->history.was_renamed;
    const bool is_shared = f->is_locked || f->has_writer || f->stays_open;
    if (f->occasion != OCCASION_PROVISIONAL || is_vouched_for || is_shared || !has_old_bytes(f)) return UNCONCERNED;
    return holds_if(r->occupant != GONE);
}

PROMISE(a_lock_file_keeps_its_inode)
{
    const bool can_be_shared = f->occupant == OCCUPANT_FILE && !f->history.was_renamed && f->author == AUTHOR_EARLIER;
    const bool is_empty = f->occupant_size == SIZE_EMPTY && f->size <= SIZE_OF_LOCK_FILE;
    if (!can_be_shared || !(is_empty || is_held_lock_file(f))) return UNCONCERNED;
    return holds_if(r->has_same_inode);
}

PROMISE(a_small_save_leaves_others_open_file_at_its_path)
{
    const bool are_small = f->size != SIZE_LARGE && f->occupant_size != SIZE_LARGE;
    const bool can_be_shared = f->occupant == OCCUPANT_FILE && !f->history.was_renamed && !f->is_other_draft;
    if (f->occasion != OCCASION_FINISHED || f->author == AUTHOR_OTHER_PROGRAM) return UNCONCERNED;
    return f->has_writer && are_small && can_be_shared ? holds_if(r->has_same_inode) : UNCONCERNED;
}

PROMISE(all_hosts_lock_one_inode)
{
    const bool is_locking = ends(f) && !is_unfinished(f) && f->stays_open && f->size == SIZE_EMPTY;
    if (!is_locking || f->occupant != OCCUPANT_FILE || f->history.was_renamed) return UNCONCERNED;
    return holds_if(r->has_same_inode);
}

PROMISE(a_save_under_its_writers_lock_stays_a_draft)
{
    const bool replaces_save = has_other_file(f) && f->occupant_size > SIZE_OF_LOCK_FILE && !f->is_locked;
    const bool is_alone = f->author == AUTHOR_EARLIER && f->state == DRAFT_STAGED;
    if (f->occasion != OCCASION_LOCKED || !replaces_save || !is_alone) return UNCONCERNED;
    return holds_if(!r->is_refused && r->draft == AT_PATH && r->occupant == WAITING);
}

// The server's check() would end the job at any other move.
PROMISE(each_move_suits_the_drafts_state)
{
    const bool is_rename = f->occasion == OCCASION_RENAMED;
    const bool can_write_into = f->occupant == OCCUPANT_NONE || f->occupant == OCCUPANT_FILE;
    if (fate->old == OLD_LOSES && f->author != AUTHOR_HIGHER_RANK) return BROKEN;
    switch (fate->move) {
    case MOVE_NONE: return UNCONCERNED;
    case MOVE_REFUSE: return holds_if(f->occasion == OCCASION_LOCKED);
    case MOVE_WITHDRAW: return holds_if(is_rename && is_placed(f) && folder_state_may_follow(f->state, DRAFT_STAGED));
    case MOVE_LOSE: return holds_if(ends(f) && !is_placed(f));
    case MOVE_SET_ASIDE: return holds_if(ends(f) && (!is_placed(f) || f->occupant == OCCUPANT_SELF));
    case MOVE_PLACE:
        if ((fate->old == OLD_RESTAGED) != f->is_other_draft) return BROKEN;
        return holds_if((is_rename || !is_placed(f)) && folder_state_may_follow(f->state, DRAFT_PLACED));
    default:
        if (is_placed(f) || !can_write_into || f->history.was_renamed) return BROKEN;
        return holds_if(folder_state_may_follow(f->state, DRAFT_PLACED_OVER_EMPTY));
    }
}

#define NAMED(promise)    \
    {                     \
#promise, promise \
    }

static const struct {
    const char *name;
    enum verdict (*judge)(const struct folder_facts *f, const struct folder_fate *fate, const struct result *r);
} promises[] = {
    NAMED(a_finished_file_takes_its_path),
    NAMED(a_finished_save_leaves_nothing_to_keep),
    NAMED(no_draft_ends_with_its_bytes_lost),
    NAMED(a_large_file_takes_its_path_whole),
    NAMED(only_shared_files_are_overwritten_in_place),
    NAMED(fsync_gives_a_file_its_path),
    NAMED(an_unsynced_or_failed_file_waits_after_its_rename),
    NAMED(the_lowest_ranks_version_stays),
    NAMED(a_higher_ranks_differing_version_is_kept),
    NAMED(another_programs_version_is_kept),
    NAMED(no_open_or_unfinished_file_destroys_an_earlier_version),
    NAMED(a_killed_or_lost_save_does_not_replace_the_last_checkpoint),
    NAMED(a_lost_save_leaves_even_a_free_path),
    NAMED(an_unfinished_file_that_was_synced_or_shared_keeps_its_path),
    NAMED(an_interrupted_file_takes_its_path_as_does_a_killed_one_that_replaces_nothing),
    NAMED(a_provisional_save_can_be_taken_back),
    NAMED(a_lock_file_keeps_its_inode),
    NAMED(a_small_save_leaves_others_open_file_at_its_path),
    NAMED(all_hosts_lock_one_inode),
    NAMED(a_save_under_its_writers_lock_stays_a_draft),
    NAMED(each_move_suits_the_drafts_state),
};
enum { PROMISES = sizeof promises / sizeof *promises };

static void all_facts_keep_all_promises(void **state)
{
    struct folder_facts f;
    bool was_concerned[PROMISES] = {0};
    for (unsigned number = 0; make_facts(number, &f); number++) {
        if (!is_possible(&f)) continue;
        const struct folder_fate fate = folder_fate_decide(&f);
        const struct result result = play(&f, &fate);
        for (size_t i = 0; i < PROMISES; i++) {
            const enum verdict verdict = promises[i].judge(&f, &fate, &result);
            was_concerned[i] |= verdict != UNCONCERNED;
            if (verdict != BROKEN) continue;
            fail_msg("%s: facts %u (occasion %d, state %d, occupant %d by %d) give move %d and old fate %d",
                     promises[i].name, number, f.occasion, f.state, f.occupant, f.author, fate.move, fate.old);
        }
    }
    for (size_t i = 0; i < PROMISES; i++)
        if (!was_concerned[i]) fail_msg("%s: no facts concern it", promises[i].name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_facts_keep_all_promises)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
