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
 *	SWITCH   'S': the session ends, and the connection becomes the tunnel that it has agreed on
 */
#ifndef P2P_SESSION_H
#define P2P_SESSION_H

#include "p2p_buf.h"
#include "p2p_crypto.h"
#include "p2p_version.h"

#define P2P_MAX_MESSAGE ((size_t) 640 * 1024 * 1024) /* maximum size of a frame in bytes */
#define P2P_HELLO_MAX_SIZE 256
#define P2P_WELCOME_MAX_SIZE 256
#define P2P_REFUSAL_MAX_TEXT 512

/* The first byte of every message of a session, before decryption. ONLY APPEND. */
typedef enum P2pSessionByte
{
	P2P_BYTE_HELLO = 'H',
	P2P_BYTE_WELCOME = 'W',
	P2P_BYTE_FRAME = 'F',
	P2P_BYTE_ERROR = 'E',
	P2P_BYTE_SWITCH = 'S'
} P2pSessionByte;

/* How far the handshake of a session has progressed. */
typedef enum P2pSessionState
{
	P2P_SESSION_NEW = 0,
	P2P_SESSION_HELLO_SENT,   /* the client waits for WELCOME */
	P2P_SESSION_WELCOME_SENT, /* the server waits for the client's signature */
	P2P_SESSION_OPEN,
	P2P_SESSION_FAILED
} P2pSessionState;

/*
 * One side of an authenticated and encrypted session between two nodes. It contains secrets, which
 * p2p_session_end() wipes.
 */
typedef struct P2pSession
{
	P2pSessionState state;
	bool client;
	P2pVersions versions;      /* protocol versions of this node */
	P2pVersions peer_versions; /* on the server, not verified until the session is open */
	uint8_t protocol;          /* protocol version of this session; 0 = no common version */
	P2pId group;
	uint8_t public_key[P2P_PUBLIC_KEY_SIZE]; /* public key of this node */
	uint8_t secret_key[P2P_SECRET_KEY_SIZE];
	/* on the server, not verified until the session is open */
	uint8_t peer_key[P2P_PUBLIC_KEY_SIZE];
	P2pId peer_id; /* hash of peer_key */
	uint8_t ephemeral_public[P2P_KX_KEY_SIZE];
	uint8_t ephemeral_secret[P2P_KX_KEY_SIZE];
	uint8_t receive_key[P2P_SESSION_KEY_SIZE];
	uint8_t send_key[P2P_SESSION_KEY_SIZE];
	uint64_t received;                 /* number of frames received */
	uint64_t sent;                     /* number of frames sent */
	uint8_t transcript[P2P_HASH_SIZE]; /* hash of the handshake, which both sides sign */
	uint8_t hello[P2P_HELLO_MAX_SIZE]; /* the HELLO, as sent or received */
	size_t hello_length;
} P2pSession;

/*
 * Start a session as the client, and write the HELLO message to w. versions, public_key and
 * secret_key are those of this node. peer_id is the node that must answer, from the list of members
 * or from an invite. seed must be new random bytes.
 */
void p2p_session_connect(P2pSession *s, const P2pVersions *versions, const P2pId *group,
						 const P2pId *peer_id, const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
						 const uint8_t secret_key[P2P_SECRET_KEY_SIZE],
						 const uint8_t seed[P2P_SEED_SIZE], P2pWriter *w);

/*
 * Process the server's WELCOME message on the client. On success, the session is open, and the
 * client can send frames.
 *
 * Returns P2P_REFUSED if the message is an ERROR, whose text p2p_session_refusal() extracts.
 * Returns P2P_BAD_SIGNATURE if a node other than s->peer_id has answered. Returns P2P_BAD_VERSION
 * if there is no common protocol version. Then s->peer_versions contains the versions of the
 * server.
 */
P2pStatus p2p_session_welcome(P2pSession *s, const void *bytes, size_t length);

/*
 * Start a session as the server: process the client's HELLO in `bytes`, and write WELCOME to w. A
 * HELLO of another group is refused. After the first frame, the caller decides whether the owner of
 * s->peer_key has access, as a member or as a joiner.
 *
 * Returns P2P_BAD_VERSION if there is no common protocol version. The caller must send the WELCOME
 * nevertheless.
 */
P2pStatus p2p_session_accept(P2pSession *s, const P2pVersions *versions, const P2pId *group,
							 const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
							 const uint8_t secret_key[P2P_SECRET_KEY_SIZE],
							 const uint8_t seed[P2P_SEED_SIZE], const void *bytes, size_t length,
							 P2pWriter *w);

/*
 * Write the ERROR message that a server sends instead of WELCOME to refuse a session. Truncates a
 * text that is too long.
 */
void p2p_session_refuse(P2pWriter *w, const char *text);

/*
 * Extract the text of the ERROR message with which a server has refused a session. The text is not
 * authenticated. Returns false if the message is not an ERROR.
 */
bool p2p_session_refusal(const void *bytes, size_t length, char text[P2P_REFUSAL_MAX_TEXT]);

/*
 * Return the size of the frame that the next p2p_session_seal() makes of a message of `length`
 * bytes.
 */
size_t p2p_session_frame_size(const P2pSession *s, size_t length);

/*
 * Encrypt and authenticate the message `plain`. The result, called a frame, goes to out, which
 * needs p2p_session_frame_size() bytes. *out_length is set to the size of the frame.
 */
P2pStatus p2p_session_seal(P2pSession *s, const void *plain, size_t length, uint8_t *out,
						   size_t capacity, size_t *out_length);

/*
 * Verify and decrypt the next frame from the peer. The message goes to out, which needs `length`
 * bytes and must not overlap the frame. On the server, the first frame also proves that the client
 * owns s->peer_key.
 *
 * On any error, the session becomes P2P_SESSION_FAILED, which is final. Its secrets are then wiped,
 * and out contains no part of the frame.
 */
P2pStatus p2p_session_unseal(P2pSession *s, const void *frame, size_t length, uint8_t *out,
							 size_t *out_length);

/* End a session, and wipe all its secrets. */
void p2p_session_end(P2pSession *s);

#endif /* P2P_SESSION_H */
