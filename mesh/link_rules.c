#include "mesh/link_rules.h"

enum { TYPES = 256, LISTED = 1 << (LINK_PRIVATE + 1) };

#define ROW(NAME, from_guest, to_guest, stewards, private_mesh)                                               \
    [MESSAGE_##NAME] = LISTED | (from_guest) << LINK_GUEST_TO_STEWARD | (to_guest) << LINK_STEWARD_TO_GUEST | \
                       (stewards) << LINK_BETWEEN_STEWARDS | (private_mesh) << LINK_PRIVATE,
static const uint8_t directions[TYPES] = {PUBLIC_MESSAGES(ROW)};
#undef ROW

bool link_rules_allow(enum link_direction direction, enum message_type type)
{
    const uint8_t row = (uint32_t)type < TYPES ? directions[type] : 0;
    return row ? row >> direction & 1 : direction == LINK_PRIVATE;
}
