// Mersenne Twister MT19937 (Matsumoto and Nishimura, 1998), as the C++ standard defines std::mt19937. Pure.
#ifndef HIP_TOOLKIT_TWISTER_H
#define HIP_TOOLKIT_TWISTER_H

#include <stdint.h>

enum { TWISTER_WORDS = 624 };

struct twister {
    uint32_t words[TWISTER_WORDS];
    uint32_t oldest;
};

void twister_seed(struct twister *t, uint32_t seed);
uint32_t twister_draw(struct twister *t);

#endif
