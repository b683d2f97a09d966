-- The objects of a database as a JSON array, for schema_differences.sql. This needs no extension.
-- $1: include the texts that differ between major versions.
WITH relations AS (
	SELECT tableoid AS class, * FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S', 'c')
		AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_type'::regclass, reltype, 'e'))
), objects (class, id, part, relation, owner, acl, definition, deparsed) AS (
	SELECT tableoid, oid, 0, NULL::oid, nspowner, nspacl, NULL, NULL FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)'
	UNION ALL
	SELECT class, oid, 0, NULL, relowner, relacl, concat_ws(' ', CASE relpersistence WHEN 'u' THEN 'UNLOGGED' END,
			CASE relreplident WHEN 'f' THEN 'REPLICA IDENTITY FULL' END, CASE WHEN relrowsecurity THEN 'ROW LEVEL SECURITY' END,
			(SELECT format('AS %s CACHE %s', seqtypid::regtype, seqcache) FROM pg_sequence WHERE seqrelid = oid),
			'PARTITION BY ' || pg_get_partkeydef(oid), pg_get_expr(relpartbound, oid), 'WITH ' || reloptions::text),
		pg_get_viewdef(oid, true)
	FROM relations
	UNION ALL
	SELECT class, r.oid, attnum, r.oid, NULL, attacl, concat_ws(' ', format_type(atttypid, atttypmod),
			'COLLATE ' || nullif(attcollation, typcollation)::regcollation, CASE WHEN attnotnull THEN 'NOT NULL' END,
			CASE attidentity WHEN 'a' THEN 'ALWAYS AS IDENTITY' WHEN 'd' THEN 'AS IDENTITY' END,
			CASE WHEN attgenerated <> '' THEN 'GENERATED' WHEN atthasdef THEN 'DEFAULT' END),
		pg_get_expr(adbin, adrelid, true)
	FROM relations r JOIN pg_attribute ON attrelid = r.oid JOIN pg_type t ON t.oid = atttypid
		LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
	WHERE attnum > 0 AND NOT attisdropped AND relkind IN ('r', 'p', 'f', 'c')
	UNION ALL
	SELECT class, indexrelid, 0, oid, NULL, NULL, NULL, pg_get_indexdef(indexrelid, 0, true) FROM relations JOIN pg_index ON indrelid = oid
	WHERE indisvalid AND indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE contype <> 'f')
	UNION ALL
	SELECT tableoid, oid, 0, conrelid, NULL, NULL, NULL, pg_get_constraintdef(oid, true) FROM pg_constraint
	WHERE conrelid >= 16384 AND contype NOT IN ('n', 't') AND conparentid = 0
	UNION ALL
	SELECT tableoid, oid, 0, tgrelid, NULL, NULL,
		CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'R' THEN 'ENABLE REPLICA' WHEN 'A' THEN 'ENABLE ALWAYS' END, pg_get_triggerdef(oid, true)
	FROM pg_trigger WHERE NOT tgisinternal
	UNION ALL
	SELECT tableoid, oid, 0, ev_class, NULL, NULL, NULL, pg_get_ruledef(oid, true) FROM pg_rewrite WHERE oid >= 16384 AND rulename <> '_RETURN'
	UNION ALL
	SELECT tableoid, oid, 0, polrelid, NULL, NULL, NULL, concat_ws(' ', pg_get_expr(polqual, polrelid, true), pg_get_expr(polwithcheck, polrelid, true))
	FROM pg_policy
	UNION ALL
	SELECT tableoid, oid, 0, NULL, proowner, proacl, format('RETURNS %s, body with MD5 %s', prorettype::regtype, left(md5(prosrc), 8)), NULL
	FROM pg_proc WHERE oid >= 16384
	UNION ALL
	SELECT tableoid, oid, 0, NULL, typowner, typacl, concat(format_type(nullif(typbasetype, 0), typtypmod),
		(SELECT array_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid)), NULL
	FROM pg_type t WHERE oid >= 16384 AND typtype IN ('d', 'e', 'r')
	UNION ALL
	SELECT tableoid, oid, 0, NULL, NULL, defaclacl, NULL, NULL FROM pg_default_acl
	UNION ALL
	SELECT tableoid, oid, 0, NULL, NULL, NULL, NULL, NULL FROM (
		SELECT tableoid, oid FROM pg_extension WHERE extname <> 'replp2p' UNION ALL SELECT tableoid, oid FROM pg_event_trigger
		UNION ALL SELECT tableoid, oid FROM pg_statistic_ext UNION ALL SELECT tableoid, oid FROM pg_operator
		UNION ALL SELECT tableoid, oid FROM pg_foreign_server UNION ALL SELECT tableoid, oid FROM pg_ts_config) named
	WHERE oid >= 16384
), described AS (
	SELECT i.type || ' ' || i.identity AS object, (SELECT type || ' ' || identity FROM pg_identify_object('pg_class'::regclass, relation, 0) WHERE relation > 0) AS whole,
		concat_ws(' ', nullif(definition, ''), CASE WHEN $1 THEN regexp_replace(deparsed, '\s+', ' ', 'g') END) AS definition,
		concat_ws(' ', CASE WHEN id >= 16384 THEN 'OWNER ' || owner::regrole END,
			(SELECT 'GRANT ' || string_agg(item, ', ' ORDER BY item COLLATE "C") FROM (
				SELECT string_agg(DISTINCT privilege_type, ' ') || ' TO ' || coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')
				FROM aclexplode(nullif(acl, '{}')) WHERE grantee IS DISTINCT FROM owner AND ($1 OR privilege_type <> 'MAINTAIN')
					AND (grantee <> 0 OR class NOT IN ('pg_proc'::regclass, 'pg_type'::regclass))
				GROUP BY grantee) items (item)),
			(SELECT 'COMMENT ' || quote_literal(description) FROM pg_description
				WHERE (classoid, objoid, objsubid) = (class, id, part) AND class <> 'pg_extension'::regclass)) AS properties,
		CASE WHEN part > 0 AND relation NOT IN (SELECT inhrelid FROM pg_inherits) THEN part END AS position
	FROM objects, pg_identify_object(class, id, part) i
	WHERE concat(i.schema) !~ '^pg_' AND NOT EXISTS (SELECT FROM pg_class WHERE oid = relation AND relpersistence = 't')
		AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'e'))
		AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_class'::regclass, relation, 'e'))
)
SELECT coalesce(json_agg(described), '[]') FROM described
