/*
 * p2p_crypto.h
 *	  Cryptography: Ed25519 signatures, BLAKE2b, X25519 key exchange, ChaCha20-Poly1305. Only
 *	  p2p_crypto.c uses libsodium.
 *
 * The caller provides randomness, as seeds. No function keeps a secret that it is given.
 */
#ifndef P2P_CRYPTO_H
#define P2P_CRYPTO_H

#include "p2p_types.h"

#define P2P_SEED_SIZE 32   /* random bytes from which a key pair is derived */
#define P2P_KX_KEY_SIZE 32 /* public or secret key for the key exchange */
#define P2P_SESSION_KEY_SIZE 32
#define P2P_SEAL_OVERHEAD 16   /* bytes that p2p_seal() adds to a message */
#define P2P_SHORT_HASH_SIZE 16 /* size of a short hash, and of its key */

/*
 * Initialize libsodium. Call this in each process before any other function of this file. Returns
 * false if libsodium is unusable.
 */
bool p2p_crypto_init(void);

/* Derive an Ed25519 key pair from a seed of random bytes. */
void p2p_keypair_from_seed(const uint8_t seed[P2P_SEED_SIZE],
						   uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
						   uint8_t secret_key[P2P_SECRET_KEY_SIZE]);

/* Compute the id of the node that has this public key. The id is BLAKE2b-128 of the key. */
void p2p_id_of_key(const uint8_t public_key[P2P_PUBLIC_KEY_SIZE], P2pId *id);

/*
 * Sign a message with Ed25519. tag names the purpose, such as "replp2p batch 1". The tag and its
 * length are hashed before the message, so a signature is valid for one purpose only.
 */
void p2p_sign(const char *tag, const void *message, size_t length,
			  const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t signature[P2P_SIGNATURE_SIZE]);

bool p2p_verify(const char *tag, const void *message, size_t length,
				const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
				const uint8_t signature[P2P_SIGNATURE_SIZE]);

/*
 * Compute the unkeyed BLAKE2b-256 hash of `first` followed by `second`. To hash a single buffer,
 * pass NULL and 0 for the second one.
 */
void p2p_hash(const void *first, size_t first_length, const void *second, size_t second_length,
			  uint8_t hash[P2P_HASH_SIZE]);

/*
 * Compute SipHash-2-4 with a result of 128 bits: a fast hash that is unpredictable without the key.
 */
void p2p_short_hash(const uint8_t key[P2P_SHORT_HASH_SIZE], const void *bytes, size_t length,
					uint8_t hash[P2P_SHORT_HASH_SIZE]);

/* Derive an ephemeral X25519 key pair from a seed. */
void p2p_kx_from_seed(const uint8_t seed[P2P_SEED_SIZE], uint8_t public_key[P2P_KX_KEY_SIZE],
					  uint8_t secret_key[P2P_KX_KEY_SIZE]);

/*
 * Derive the two keys of a session from this node's ephemeral key pair and the peer's ephemeral
 * public key (crypto_kx of libsodium). client says which side this node is. Returns false if the
 * peer's key is weak.
 */
bool p2p_kx_session(bool client, const uint8_t public_key[P2P_KX_KEY_SIZE],
					const uint8_t secret_key[P2P_KX_KEY_SIZE],
					const uint8_t peer_public_key[P2P_KX_KEY_SIZE],
					uint8_t receive_key[P2P_SESSION_KEY_SIZE],
					uint8_t send_key[P2P_SESSION_KEY_SIZE]);

/*
 * Encrypt and authenticate the message `plain` (AEAD), with counter as the nonce. ad is associated
 * data, which is authenticated but not encrypted. out needs length + P2P_SEAL_OVERHEAD bytes. out
 * may equal `plain`, but must not overlap it otherwise.
 */
void p2p_seal(const uint8_t key[P2P_SESSION_KEY_SIZE], uint64_t counter, const void *ad,
			  size_t ad_length, const void *plain, size_t length, uint8_t *out);

/*
 * Verify and decrypt a message that p2p_seal() has encrypted. Returns false if the message is
 * forged, replayed or out of order. out needs length - P2P_SEAL_OVERHEAD bytes. out may equal
 * `sealed`, but must not overlap it otherwise.
 */
bool p2p_unseal(const uint8_t key[P2P_SESSION_KEY_SIZE], uint64_t counter, const void *ad,
				size_t ad_length, const void *sealed, size_t length, uint8_t *out);

/*
 * Encode bytes as URL-safe base64 without padding, followed by a zero byte. Returns false if the
 * text does not fit into `size` bytes. The running time depends only on the length.
 */
bool p2p_base64_encode(const void *bytes, size_t length, char *text, size_t size);

/*
 * Decode a text that p2p_base64_encode() has written, and set *length to the number of bytes.
 * Returns false for any other text, or if the result exceeds `capacity` bytes. The running time
 * depends only on the length.
 */
bool p2p_base64_decode(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
					   size_t *length);

/* Return whether two secrets of `length` bytes are equal. The comparison takes constant time. */
bool p2p_equal_secret(const void *a, const void *b, size_t length);

/* Overwrite a secret with zeros, in a way that the compiler does not optimize away. */
void p2p_wipe(void *memory, size_t length);

#endif /* P2P_CRYPTO_H */
