// The pieces of a leader's checkpoints (checkpoints.h), and the keepers that have copies of them.
// A holder saves a piece at the keeper of its own member, which is quick. A keeper on another host then fetches it
// from there while the holder computes. Whenever only one copy of a piece is present, another one is made.
#ifndef HIP_ARRAYS_LEADER_PIECES_H
#define HIP_ARRAYS_LEADER_PIECES_H

#include "hip/arrays/leader/directory.h"

enum { PIECE_COPIES = 3 };
#define WHOLE_RANGE ((struct kernel_range){0, UINT64_MAX})

// A blob: one holder's bytes of an array, at a checkpoint or after a large write.
struct leader_piece {
    struct leader_piece *next;  // of its array or operation; a later one lies on top
    struct kernel_span span;
    uint64_t blob;
    int32_t fetcher;  // the rank that is getting it; -1: none
    bool is_dropped;  // it goes when that has ended
    bool is_of_base;  // the log needs it to run from the base, so it stays until that moves
    uint32_t count;
    struct piece_copy {
        uint8_t member[32];
        char name[LEADER_NAME_SIZE];
        int32_t rank;  // -1: the member has no keeper at present
    } copies[PIECE_COPIES];
};

struct leader_pieces *leader_pieces_new(void);  // NULL: no memory
void leader_pieces_clear(struct leader *l);     // once all are dropped

bool leader_has_pieces(const struct leader *l);
bool leader_has_pieces_at(const struct leader *l, const uint8_t id[32]);
bool leader_are_copies_made(struct leader *l);  // as far as there are keepers for them
// False: it has none that could take a piece.
bool leader_has_keeper(struct leader *l);
// Has each holder save its bytes in the range, and adds the pieces to the list.
void leader_save(struct leader *l, const struct leader_entry *e, struct kernel_range range, struct leader_piece **list);
bool leader_are_pieces_kept(const struct leader_piece *list);  // each has a copy
// The name of a keeper that has the only copy of one of them; NULL: there is none.
const char *leader_sole_keeper(const struct leader_piece *list);
uint32_t leader_base_copies(const struct leader *l);  // that can be reached, of the base's piece with the fewest
// False: one has no keeper that is present, and the leader lacks pieces; or the roster isn't confirmed.
bool leader_can_load(struct leader *l, const struct leader_piece *list);
void leader_load_pieces(struct leader *l, const struct leader_entry *e, const struct leader_piece *list);
void leader_drop_pieces(struct leader *l, struct leader_piece **list, struct kernel_range within);
// Drops the array's pieces within the range, but only hides those of the base.
void leader_hide_pieces(struct leader *l, struct leader_entry *e, struct kernel_range within);
void leader_restore_pieces(struct leader *l, struct leader_entry *e);  // leaves it only those of the base
void leader_note_keeper(struct leader *l, uint32_t rank, bool is_present);
// Takes an untrusted KEPT or LACKS. False: it is invalid.
bool leader_take_from_keeper(struct leader *l, uint32_t rank, const struct array_message *message);
void leader_strike_copy(struct leader *l, uint32_t rank, uint64_t blob);
void leader_stop_fetches(struct leader *l);
void leader_tend_pieces(struct leader *l);  // has missing copies made, and needless ones removed

#endif
