/*
 * p2p_types.h
 *	  The basic types of the core: node id, origin, dot, stamp, version, status.
 *
 * The core is pure C23. It uses no PostgreSQL header, clock, socket, file, malloc or random number.
 * Time, randomness and memory are arguments. Functions that read bytes from a network or a disk
 * never assert anything about them. They return a P2pStatus.
 */
#ifndef P2P_TYPES_H
#define P2P_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define P2P_ID_SIZE 16         /* size of a node id or a group id */
#define P2P_PUBLIC_KEY_SIZE 32 /* Ed25519 */
#define P2P_SECRET_KEY_SIZE 64 /* Ed25519, libsodium's form */
#define P2P_SIGNATURE_SIZE 64
#define P2P_HASH_SIZE 32 /* BLAKE2b-256 */

/* Limit of the members of a group, including former members and earlier epochs. */
#ifndef P2P_MAX_MEMBERS
#define P2P_MAX_MEMBERS 128
#endif

/* The result of a core function that can fail. */
typedef enum P2pStatus
{
	P2P_OK = 0,
	P2P_END,       /* there is nothing more to read; not an error */
	P2P_TORN,      /* the bytes end too early */
	P2P_CORRUPT,   /* the checksum or the structure is wrong */
	P2P_TOO_LARGE, /* a declared limit is exceeded */
	P2P_NO_SPACE,  /* the caller's memory is too small */
	P2P_BAD_SIGNATURE,
	P2P_BAD_VERSION, /* unknown format or protocol version */
	P2P_FOREIGN_GROUP,
	P2P_REFUSED /* well formed, but not allowed here and now */
} P2pStatus;

/* Return a short lower-case description of status, such as "bad signature", as a static string. */
const char *p2p_status_text(P2pStatus status);

/*
 * The id of a node or a group. A node id is BLAKE2b-128 of the node's Ed25519 public key. A group
 * id is random.
 */
typedef struct P2pId
{
	uint8_t bytes[P2P_ID_SIZE];
} P2pId;

/*
 * The identity of a node as the source of transactions: its node id and its epoch. Epochs start at
 * 1.
 */
typedef struct P2pOrigin
{
	P2pId id;
	uint32_t epoch;
} P2pOrigin;

/* Identifies one transaction in the whole group. seq starts at 1. */
typedef struct P2pDot
{
	P2pOrigin origin;
	uint64_t seq;
} P2pDot;

/*
 * The time of a transaction on a hybrid logical clock, in microseconds since 2000-01-01 UTC like
 * TimestampTz.
 */
typedef int64_t P2pStamp;

/*
 * Version of a row. Versions are ordered by (stamp, id, epoch, seq). The version of all zeros is
 * called ancient: it is older than everything.
 */
typedef struct P2pVersion
{
	P2pStamp stamp;
	P2pDot dot;
} P2pVersion;

/* Compare two ids by their bytes. Returns < 0, 0 or > 0, like memcmp(). */
int p2p_id_compare(const P2pId *a, const P2pId *b);

int p2p_origin_compare(const P2pOrigin *a, const P2pOrigin *b);
bool p2p_origin_equal(const P2pOrigin *a, const P2pOrigin *b);

/* Size of the text form of an id: 32 lower-case hex digits and a zero byte. */
#define P2P_ID_TEXT_SIZE (2 * P2P_ID_SIZE + 1)
void p2p_id_to_text(const P2pId *id, char text[P2P_ID_TEXT_SIZE]);
bool p2p_id_from_text(const char *text, P2pId *id);

#endif /* P2P_TYPES_H */
