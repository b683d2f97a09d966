/*
 * p2p_mix.h
 *	  A hash of a number that is the same on every machine.
 */
#ifndef P2P_MIX_H
#define P2P_MIX_H

#include <stdint.h>

/* SplitMix64 (Steele, Lea and Flood, 2014). Different numbers have different hashes. */
static inline uint64_t
p2p_mix(uint64_t bits)
{
	bits += 0x9e3779b97f4a7c15U;
	bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9U;
	bits = (bits ^ (bits >> 27)) * 0x94d049bb133111ebU;
	return bits ^ (bits >> 31);
}

#endif /* P2P_MIX_H */
