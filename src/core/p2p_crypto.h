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

#define P2P_SEED_SIZE 32
#define P2P_KX_KEY_SIZE 32
#define P2P_SESSION_KEY_SIZE 32
#define P2P_SEAL_OVERHEAD 16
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
/* Compute a node id: BLAKE2b-128 of the public key. */
void p2p_id_of_key(const uint8_t public_key[P2P_PUBLIC_KEY_SIZE], P2pId *id);

/*
 * Sign a message under a tag, such as "replp2p batch 1". The tag and its length are hashed before
 * the message, so a signature is valid for one purpose only.
 */
void p2p_sign(const char *tag, const void *message, size_t length,
			  const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t signature[P2P_SIGNATURE_SIZE]);
bool p2p_verify(const char *tag, const void *message, size_t length,
				const uint8_t public_key[P2P_PUBLIC_KEY_SIZE],
				const uint8_t signature[P2P_SIGNATURE_SIZE]);

/* Compute BLAKE2b-256, without a key, of two consecutive pieces. The second may be (NULL, 0). */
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
/* Derive the session keys (crypto_kx of libsodium). False: the peer's key is weak. */
bool p2p_kx_session(bool client, const uint8_t public_key[P2P_KX_KEY_SIZE],
					const uint8_t secret_key[P2P_KX_KEY_SIZE],
					const uint8_t peer_public_key[P2P_KX_KEY_SIZE],
					uint8_t receive_key[P2P_SESSION_KEY_SIZE],
					uint8_t send_key[P2P_SESSION_KEY_SIZE]);

/*
 * Encrypt and authenticate a message (AEAD), with the counter as nonce. ad: associated data, which
 * is authenticated but not encrypted. out: length + P2P_SEAL_OVERHEAD bytes. Here and in
 * p2p_unseal, out may be the input itself, but must not overlap it otherwise.
 */
void p2p_seal(const uint8_t key[P2P_SESSION_KEY_SIZE], uint64_t counter, const void *ad,
			  size_t ad_length, const void *plain, size_t length, uint8_t *out);
/*
 * Open a sealed message. out: length - P2P_SEAL_OVERHEAD bytes. False: forged, replayed or out of
 * order.
 */
bool p2p_unseal(const uint8_t key[P2P_SESSION_KEY_SIZE], uint64_t counter, const void *ad,
				size_t ad_length, const void *sealed, size_t length, uint8_t *out);

/*
 * URL-safe base64 without padding. The running time depends only on the length. Encoding writes a
 * zero byte at the end, and returns false if the text does not fit. Decoding returns false unless
 * the text is exactly what encoding writes, and at most capacity bytes long when decoded.
 */
bool p2p_base64_encode(const void *bytes, size_t length, char *text, size_t size);
bool p2p_base64_decode(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
					   size_t *length);

/*
 * Compare two secrets in constant time. Overwrite a secret with zeros, in a way that the compiler
 * does not remove.
 */
bool p2p_equal_secret(const void *a, const void *b, size_t length);
void p2p_wipe(void *memory, size_t length);

#endif /* P2P_CRYPTO_H */
