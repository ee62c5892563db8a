#include "node/job/mount/server/fate.h"

#include "core/check.h"

bool folder_state_may_follow(enum folder_draft_state from, enum folder_draft_state to)
{
    switch (from) {
    case DRAFT_NONE: return to == DRAFT_STAGED || to == DRAFT_PLACED;
    case DRAFT_STAGED:
    case DRAFT_AWAITS_BYTE: return to != DRAFT_NONE && to != DRAFT_OVERTAKEN && to != DRAFT_ENDED_OVERTAKEN;
    case DRAFT_PLACED:
    case DRAFT_PLACED_OVER_EMPTY: return to != DRAFT_AWAITS_BYTE && to != DRAFT_ENDED_OVERTAKEN;
    case DRAFT_OVERTAKEN: return to == DRAFT_ENDED_OVERTAKEN;
    default: return false;
    }
}

// ---- the occupant ----

static bool is_file(const struct folder_facts *f)
{
    return f->occupant == OCCUPANT_FILE || f->occupant == OCCUPANT_READ_ONLY_FILE;
}

static bool has_rival(const struct folder_facts *f)
{
    return f->author == AUTHOR_LOWER_RANK || f->author == AUTHOR_HIGHER_RANK;
}

static bool is_beaten(const struct folder_facts *f)
{
    return f->state == DRAFT_OVERTAKEN || (f->author == AUTHOR_LOWER_RANK && is_file(f));
}

// A rename gives the path a new inode at home, too.
static bool can_share_inode(const struct folder_facts *f)
{
    const bool is_writable = f->occupant == OCCUPANT_NONE || f->occupant == OCCUPANT_FILE;
    return is_writable && !f->history.was_renamed && f->state != DRAFT_OVERTAKEN;
}

// A process that has opened an empty file may be about to lock it.
static bool is_lock_file(const struct folder_facts *f)
{
    const bool are_small = f->occupant_size <= SIZE_OF_LOCK_FILE && f->size <= SIZE_OF_LOCK_FILE;
    if (!is_file(f) || !are_small || !can_share_inode(f)) return false;
    if (f->occupant_size == SIZE_EMPTY) return true;
    return f->author == AUTHOR_EARLIER && f->is_locked;
}

static enum folder_old_fate decide_old_fate(const struct folder_facts *f, bool is_undoable)
{
    if (!is_file(f)) return OLD_DELETED;
    if (f->is_other_draft) return OLD_RESTAGED;
    if (has_rival(f) && !f->is_equal) return OLD_LOSES;
    // A rename replaces a file at home, too. A truncation would have left it to its other writers.
    const bool is_used_by_others = f->author == AUTHOR_OTHER_PROGRAM || f->has_writer;
    if (is_used_by_others && !f->history.was_renamed) return OLD_OTHERS;
    return is_undoable && f->occupant_size != SIZE_EMPTY ? OLD_SPARED : OLD_DELETED;
}

static struct folder_fate move(enum folder_move kind)
{
    return (struct folder_fate){.move = kind};
}

static struct folder_fate place(const struct folder_facts *f, bool is_undoable)
{
    return (struct folder_fate){.move = MOVE_PLACE, .old = decide_old_fate(f, is_undoable), .is_undoable = is_undoable};
}

// ---- an open draft ----

static struct folder_fate decide_shown(const struct folder_facts *f)
{
    if (folder_state_is_placed(f->state) || is_beaten(f)) return move(MOVE_NONE);
    if (is_lock_file(f) && !has_rival(f)) return move(MOVE_OVERWRITE);
    return place(f, true);
}

// HDF5 truncates its file and then locks it. A lock publishes a draft, which would tear the old file. So a draft that
// replaces more than a lock file holds is only shown, and its own inode takes the lock.
static struct folder_fate decide_locked(const struct folder_facts *f)
{
    if (folder_state_is_placed(f->state))
        return move(f->occupant == OCCUPANT_SELF && f->has_former ? MOVE_NONE : MOVE_REFUSE);
    const bool replaces_save = is_file(f) && f->occupant_size > SIZE_OF_LOCK_FILE;
    if (!replaces_save || has_rival(f) || is_beaten(f) || f->is_locked) return move(MOVE_REFUSE);
    return place(f, true);
}

// A synced draft has its new path when the call returns. Any other waits in the staging folder, so that hosts which
// save under one temporary name don't meet there.
static struct folder_fate decide_renamed(const struct folder_facts *f)
{
    check(f->history.was_renamed);
    if (f->history.was_synced && !f->has_error && !is_beaten(f)) return place(f, false);
    return move(folder_state_is_placed(f->state) ? MOVE_WITHDRAW : MOVE_NONE);
}

// ---- its end ----

// Its program has vouched for it, or it holds another program's bytes, too.
static bool has_earned_path(const struct folder_facts *f)
{
    return f->history.was_synced || f->history.was_shared;
}

// A lock file that others may use stays.
static bool must_leave_path(const struct folder_facts *f)
{
    if (f->occupant != OCCUPANT_SELF || has_earned_path(f)) return false;
    if (f->has_former) return true;
    const bool is_still_empty = f->state == DRAFT_PLACED_OVER_EMPTY && f->size == SIZE_EMPTY;
    return !is_still_empty && !f->is_locked;
}

static struct folder_fate decide_abandoned(const struct folder_facts *f)
{
    if (folder_state_is_placed(f->state)) return move(must_leave_path(f) ? MOVE_SET_ASIDE : MOVE_NONE);
    if (!is_beaten(f)) return move(MOVE_SET_ASIDE);
    return move(f->size == SIZE_EMPTY ? MOVE_NONE : MOVE_LOSE);
}

static bool would_tear(const struct folder_facts *f)
{
    if (f->occasion != OCCASION_KILLED || has_earned_path(f)) return false;
    return folder_state_is_placed(f->state) ? f->has_former : f->occupant_size != SIZE_EMPTY;
}

static bool is_unfinished(const struct folder_facts *f)
{
    return f->occasion >= OCCASION_INTERRUPTED;
}

// A program renames or syncs only a file that it has finished.
static bool is_provisional(const struct folder_facts *f)
{
    return f->occasion == OCCASION_PROVISIONAL && !f->history.was_renamed && !f->history.was_synced;
}

// True if others may have the occupant open or locked, so that the draft's bytes must go into its inode.
static bool must_keep_inode(const struct folder_facts *f)
{
    if (is_lock_file(f)) return true;
    const bool has_old_bytes = f->occupant_size != SIZE_EMPTY;
    const bool has_loser = f->author != AUTHOR_EARLIER && has_old_bytes;
    if (is_unfinished(f) || has_loser || !can_share_inode(f)) return false;
    // An exception may come before any byte.
    if (f->size == SIZE_EMPTY && !(is_provisional(f) && has_old_bytes)) return true;
    if (f->stays_open && f->size <= SIZE_OF_LOCK_FILE) return true;
    return f->has_writer && f->size <= SIZE_COPYABLE;
}

// All ranks may write a log's header, and then append to it. The faster rank must go on in the file at the path.
static bool is_rivals_log(const struct folder_facts *f)
{
    const bool are_small = f->size <= SIZE_COPYABLE && f->occupant_size <= SIZE_COPYABLE;
    if (f->author != AUTHOR_HIGHER_RANK || !f->has_writer || f->is_other_draft) return false;
    return are_small && can_share_inode(f) && !is_unfinished(f);
}

static struct folder_fate decide_published(const struct folder_facts *f)
{
    if (would_tear(f)) return decide_abandoned(f);
    if (folder_state_is_placed(f->state)) return move(MOVE_NONE);
    // An empty draft may be a lock file, and all hosts must lock one inode.
    const bool shares_lock_file = f->author != AUTHOR_EARLIER && f->stays_open && f->size == SIZE_EMPTY;
    if (shares_lock_file && can_share_inode(f)) return move(MOVE_JOIN);
    if (is_beaten(f)) return move(MOVE_LOSE);
    if (must_keep_inode(f)) return move(MOVE_OVERWRITE);
    if (is_rivals_log(f)) return (struct folder_fate){MOVE_OVERWRITE, .old = f->is_equal ? OLD_DELETED : OLD_LOSES};
    struct folder_fate fate = place(f, is_unfinished(f) || is_provisional(f));
    // The user may write the file, but not replace it, as another user's in a sticky folder.
    const bool has_loser = f->author != AUTHOR_EARLIER && f->occupant_size != SIZE_EMPTY && !f->is_equal;
    fate.may_overwrite = is_file(f) && can_share_inode(f) && !is_unfinished(f) && !has_loser;
    return fate;
}

struct folder_fate folder_fate_decide(const struct folder_facts *f)
{
    check(folder_state_is_staged(f->state) || folder_state_is_placed(f->state));
    if (f->occasion == OCCASION_SHOWN) return decide_shown(f);
    if (f->occasion == OCCASION_LOCKED) return decide_locked(f);
    if (f->occasion == OCCASION_RENAMED) return decide_renamed(f);
    struct folder_fate fate = f->occasion == OCCASION_ABANDONED ? decide_abandoned(f) : decide_published(f);
    fate.keeps_formers = is_unfinished(f);
    return fate;
}
