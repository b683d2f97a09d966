/*
 * p2p_version.h
 *	  The protocol versions that this build speaks, and the rules that let a
 *	  group hold builds of different versions.
 *
 * One number, the protocol version, covers every format that nodes exchange:
 * messages, states, batches and the rows of replicated catalogs. A build speaks
 * all versions from `oldest` to `newest`.
 *
 *	1. A session uses the greatest version that both nodes speak. HELLO and
 *	   WELCOME contain the two ranges, and both signatures cover them, so an
 *	   attacker on the network path cannot force an older version. The format of
 *	   HELLO and WELCOME never changes.
 *	   Without a common version there is no session, and each node says which of
 *	   the two must be updated.
 *	2. Batches, states and rows of replicated catalogs are written once and
 *	   relayed unchanged, also to nodes that their author never talks to. So a
 *	   node writes them in the group's version: the greatest that every member
 *	   has said it reads (P2pNodeState.reads). It only increases, and the
 *	   positions in the node's change log record it (P2pPosition.protocol).
 *	3. A node speaks no version below the group's: a node that could not read the
 *	   change logs is refused at the handshake, before it joins.
 *	4. A build reads and writes batches of every version up to its newest, also below its
 *	   `oldest`: change logs keep them, and capture makes its last ones again after a crash. So a
 *	   group of any earlier release starts with this one, if all its nodes do. Batches of a later
 *	   version block only the changes of their origin. A change log that contains them is never
 *	   truncated.
 *
 * To change a format: increase P2P_NEWEST, write the new form only where the session's or the
 * group's version is at least the new version, and keep the old form. To drop support: increase
 * P2P_OLDEST, at least one release later. Then users can always update one node after another,
 * without skipping that release.
 */
#ifndef P2P_VERSION_H
#define P2P_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* From this version on, an update may refer to a large value, or omit it (p2p_hold.h). */
#define P2P_PROTOCOL_REFERENCES 2
/* From this version on, explicit locks of clients hold for the whole group. */
#define P2P_PROTOCOL_LOCKS 3
/* From this version on, no member makes a spoke a voter for the turn (p2p_turn.c). */
#define P2P_PROTOCOL_HUBS_VOTE 3
/* From this version on, a partitioned table may have a conflict handler and merges. */
#define P2P_PROTOCOL_PARTITION_RULES 3
/* From this version on, the first ids of a sequence belong to its creator (p2p_sequence.c). */
#define P2P_PROTOCOL_FIRST_IDS 3
/* From this version on, a comparison of schemas has the names of all constraints. */
#define P2P_PROTOCOL_CONSTRAINT_NAMES 3
/* From this version on, tables have the handler by_statement, and updates a shape (p2p_body.h). */
#define P2P_PROTOCOL_SHAPES 3
/* From this version on, orphans are displaced, and nodes send exemptions of foreign keys. */
#define P2P_PROTOCOL_EXEMPTIONS 3
/* From this version on, the labels of feeds have only ids (pg/feeds/labels.c). */
#define P2P_PROTOCOL_PRIVATE_FEEDS 3
/* From this version on, members tell each other the state of feeds (p2p_feed_report.h). */
#define P2P_PROTOCOL_FEED_REPORTS 3
/* From this version on, a counter and by_column allow another key than the primary key. */
#define P2P_PROTOCOL_SECOND_KEYS 3
/* From this version on, a leader sends batches before it has flushed them (p2p_reserve.c). */
#define P2P_PROTOCOL_EARLY_BATCHES 3

/* The range of protocol versions that a node speaks. */
typedef struct P2pVersions
{
	uint8_t oldest;
	uint8_t newest; /* 0 = not known */
} P2pVersions;

/* The protocol versions that this build speaks. */
extern const P2pVersions p2p_versions;

/* The release of this build, as the extension's control file names it. */
extern const char p2p_release[];

/* Return the greatest protocol version that is in both ranges, or 0 if there is none. */
uint8_t p2p_versions_common(const P2pVersions *a, const P2pVersions *b);

/* Return whether this build can read data that was written in the given protocol version. */
bool p2p_version_is_readable(uint8_t version);

#endif /* P2P_VERSION_H */
