/*
 * p2p_version.c
 *	  The versions of this build; the rules are in p2p_version.h.
 *
 * No other file depends on these numbers at compile time. So the tests build another release by
 * compiling only this file again (contrib/dev/other-release).
 */
#include "p2p_version.h"

#ifndef P2P_RELEASE
#define P2P_RELEASE "0.3.0"
#define P2P_OLDEST 2
#define P2P_NEWEST 3
#endif

const P2pVersions p2p_versions = {P2P_OLDEST, P2P_NEWEST};
const char p2p_release[] = P2P_RELEASE;

/* Return the greatest version that both ranges have, 0 if there is none. */
uint8_t
p2p_versions_common(const P2pVersions *a, const P2pVersions *b)
{
	uint8_t version = a->newest < b->newest ? a->newest : b->newest;

	return version >= a->oldest && version >= b->oldest ? version : 0;
}

/* Return whether this build can read a protocol version, even one that it no longer speaks. */
bool
p2p_version_is_readable(uint8_t version)
{
	return version >= 1 && version <= p2p_versions.newest;
}
