/*
 * p2p_session.h
 *	  A session between two nodes: a handshake, then sealed messages.
 *
 *	  client                                   server
 *	  HELLO   {versions, group, public key,
 *	           ephemeral key, nonce}       ->
 *	                                       <-  WELCOME {versions, public key, ephemeral
 *	                                           key, nonce, signature of the transcript}
 *
 * Every later message is a FRAME. It is sealed with the session keys, which both sides derive from
 * the ephemeral keys (crypto_kx of libsodium). The nonce is a counter for each direction. The
 * associated data are {protocol version, transcript hash}. The client's first frame begins with its
 * signature of the transcript. The server does nothing else until it has verified this signature.
 *
 * The session's protocol version is the greatest one in both ranges (p2p_version.h). If there is
 * none, the server still sends its WELCOME. So the client learns from a signed message which of the
 * two nodes must be updated. Then the session ends.
 *
 * The transcript is BLAKE2b-256 of HELLO and of WELCOME without its signature. The tags of the
 * signatures are "replp2p hello client 1" and "replp2p hello server 1". A frame that cannot be
 * opened ends the session, and nothing of it is used. The first byte of every message is its kind:
 * 'H' HELLO, 'W' WELCOME, 'F' FRAME, 'E' ERROR. ERROR contains an unauthenticated text and occurs
 * only instead of WELCOME. ONLY APPEND.
 *
 *	HELLO    'H', u8 oldest and u8 newest version, 16 group, 32 public key, 32 ephemeral
 *	         key, 32 nonce
 *	WELCOME  'W', u8 oldest and u8 newest version, 32 public key, 32 ephemeral key, 32
 *	         nonce, 64 signature
 *	FRAME    'F', sealed: plain (the client's first: 64 signature, then plain)
 *	ERROR    'E', text to the end
 */
#ifndef P2P_SESSION_H
#define P2P_SESSION_H

#include "p2p_buf.h"
#include "p2p_crypto.h"
#include "p2p_version.h"

#define P2P_MAX_MESSAGE ((size_t) 640 * 1024 * 1024) /* limit of a frame */
#define P2P_HELLO_MAX_SIZE 256
#define P2P_WELCOME_MAX_SIZE 256
#define P2P_REFUSAL_MAX_TEXT 512

/* First byte of every message. ONLY APPEND. */
typedef enum P2pSessionByte
{
	P2P_BYTE_HELLO = 'H',
	P2P_BYTE_WELCOME = 'W',
	P2P_BYTE_FRAME = 'F',
	P2P_BYTE_ERROR = 'E'
} P2pSessionByte;

typedef enum P2pSessionState
{
	P2P_SESSION_NEW = 0,
	P2P_SESSION_HELLO_SENT,   /* client */
	P2P_SESSION_WELCOME_SENT, /* server: waits for the client's signature */
	P2P_SESSION_OPEN,
	P2P_SESSION_FAILED
} P2pSessionState;

typedef struct P2pSession
{
	P2pSessionState state;
	bool client;
	P2pVersions versions;      /* ours */
	P2pVersions peer_versions; /* server: not verified until OPEN */
	uint8_t protocol;          /* version of this session; 0 = no common version */
	P2pId group;
	uint8_t public_key[P2P_PUBLIC_KEY_SIZE]; /* ours */
	uint8_t secret_key[P2P_SECRET_KEY_SIZE];
	uint8_t peer_key[P2P_PUBLIC_KEY_SIZE]; /* server: not verified until OPEN */
	P2pId peer_id;                         /* hash of peer_key */
	uint8_t ephemeral_public[P2P_KX_KEY_SIZE];
	uint8_t ephemeral_secret[P2P_KX_KEY_SIZE];
	uint8_t receive_key[P2P_SESSION_KEY_SIZE];
	uint8_t send_key[P2P_SESSION_KEY_SIZE];
	uint64_t received;
	uint64_t sent;
	uint8_t transcript[P2P_HASH_SIZE];
	uint8_t hello[P2P_HELLO_MAX_SIZE]; /* the HELLO, as sent or received */
	size_t hello_length;
} P2pSession;

/*
 * Client: start a session and write HELLO to w. versions: the protocol versions of this node.
 * peer_id: the node that must answer, from the list of members or from an invite. seed: new random
 * bytes.
 */
void p2p_session_connect(P2pSession *s, const P2pVersions *versions, const P2pId *group,
						 const P2pId *peer_id, const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
						 const uint8_t secret_key[P2P_SECRET_KEY_SIZE],
						 const uint8_t seed[P2P_SEED_SIZE], P2pWriter *w);
/*
 * Client: process WELCOME. The session is then open for sealing.
 *
 * P2P_REFUSED: the message is an ERROR; p2p_session_refusal returns its text. P2P_BAD_SIGNATURE:
 * a node other than peer_id has answered. P2P_BAD_VERSION: there is no common version;
 * peer_versions contains the versions of the server.
 */
P2pStatus p2p_session_welcome(P2pSession *s, const void *bytes, size_t length);

/*
 * Server: process HELLO and write WELCOME. Refuses a HELLO of another group. After the first frame,
 * the caller decides whether the owner of peer_key has access, as a member or as a joiner.
 * P2P_BAD_VERSION: there is no common version; the caller must send the WELCOME nevertheless.
 */
P2pStatus p2p_session_accept(P2pSession *s, const P2pVersions *versions, const P2pId *group,
							 const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
							 const uint8_t secret_key[P2P_SECRET_KEY_SIZE],
							 const uint8_t seed[P2P_SEED_SIZE], const void *bytes, size_t length,
							 P2pWriter *w);

/* Server: write an ERROR instead of a WELCOME. Truncates a text that is too long. */
void p2p_session_refuse(P2pWriter *w, const char *text);
/*
 * Client: read the text of an ERROR, which is not authenticated. Returns false if the message is
 * not an ERROR.
 */
bool p2p_session_refusal(const void *bytes, size_t length, char text[P2P_REFUSAL_MAX_TEXT]);

/* Return the size of the next frame for a message of this length. */
size_t p2p_session_frame_size(const P2pSession *s, size_t length);
/* Seal a message into a frame. out needs p2p_session_frame_size bytes. */
P2pStatus p2p_session_seal(P2pSession *s, const void *plain, size_t length, uint8_t *out,
						   size_t capacity, size_t *out_length);
/*
 * Open a frame. out needs length bytes and must not overlap the frame. On the server, the first
 * frame also proves peer_key. On any error the session becomes P2P_SESSION_FAILED, which is final.
 * Its secrets are wiped then, and out contains nothing of the frame.
 */
P2pStatus p2p_session_unseal(P2pSession *s, const void *frame, size_t length, uint8_t *out,
							 size_t *out_length);
/* Wipe all secrets. */
void p2p_session_end(P2pSession *s);

#endif /* P2P_SESSION_H */
