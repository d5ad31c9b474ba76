package main

import "strings"

func workAsTeam(r userRig) {
	operator := " --url " + r.base + " " + r.operator
	fails := func(line string, parts ...string) {
		r.t.Helper()
		code, out, problems := failing(strings.Fields(line)...)
		for _, part := range parts {
			if code == 0 || !strings.Contains(out+problems, part) {
				r.t.Errorf("%s: exit code %d, and no %q in %s%s", line, code, part, out, problems)
			}
		}
	}
	r.says("account create --email ben@team.example" + operator)
	ben := " --key " + r.ok("", strings.Fields("key create --name cli --account ben@team.example"+operator)...)
	r.says("group create design" + operator)
	r.says("group add design ben@team.example"+operator, "ben@team.example")
	r.says("bucket create team")
	fails("bucket share team --remove=", "expected an email address")
	fails("bucket share team --read design", "group:NAME")
	fails("bucket share team --read ben@team.example --write BEN@team.example", "named twice")
	r.says("bucket share team --write ben@team.example --read group:design", "ben@team.example  write", "1 account")
	r.says("bucket show team", "  shared\n", "group:design (read)")
	r.says("bucket list"+ben, "team")
	r.says("bucket show team"+ben, "your access")
	r.says("account access ben@team.example"+operator, "group:design, member", "in group design")
	fails("bucket transfer team ben@team.example"+operator, "will stop working", "add --yes")
	if code, out, problems := failing(strings.Fields("bucket transfer team ben@team.example --yes" + operator)...); code != 0 || out != "team belongs to ben@team.example\n" {
		r.t.Errorf("the transfer exits with %d: %s%s", code, out, problems)
	}
	fails("bucket show team", "belongs to another account")
	fails("bucket leave team", "not a direct member")
	fails("account delete ben@team.example"+operator, "shared buckets, and lose the files in them: team")

	export := fileSet{
		"policies.json": `{"p":{"Statement":[{"Effect":"Allow","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::*"]}]}}`, "user_mappings.json": "\ufeff{}",
		"users.json":  `{"viewer":{"secretKey":"not-a-secret","status":"enabled"},"ci+deploy":{"secretKey":"not-a-secret","status":"enabled"}}`,
		"groups.json": `{"all":{"status":"enabled","members":["viewer","ci+deploy"]}}`, "group_mappings.json": `{"all":{"policy":"p"}}`,
		"svcaccts.json": `{"runner":{"parent":"ci+deploy","secretKey":"not-a-secret","status":"on"},"tool":{"parent":"root","status":"on"}}`,
	}
	importKeys := "key import --account ben@team.example" + operator + " "
	fails(importKeys+export.write(r.t), "has not copied into this account: team", "nothing was imported")
	fails(importKeys+export.write(r.t)+" --yes", "runner      ci+deploy  created", "--root-user root", "3 to 128 letters")
	r.says("explain --access-key runner GetObjectVersion team/a"+ben, "allowed")
	r.says("explain --access-key runner PutObject team/a"+ben, "The parent policy does not allow")
	r.says("bucket create own")
	fails("bucket transfer own ben@team.example"+operator, "2 keys from MinIO")
	if out := r.ok("", "bucket", "share", "own", "--read", `"Team, Ben" <ben@team.example>`); !strings.Contains(out, "ben@team.example") {
		r.t.Errorf("an address with a display name: %s", out)
	}
	r.says("key create --api s3 --name leaked --access-key leaked")
	r.remarks("key revoke leaked", "stay in effect in: own (members)")
	r.says("key create --api s3 --name ben --access-key ben" + ben)
	r.says("explain --access-key ben PutObject own/a"+ben, "has read access (member), which does not include this")
	export["users.json"], export["svcaccts.json"] = `{"viewer":{"status":"disabled"}}`, "{}"
	r.says(importKeys+export.write(r.t), "is now suspended", `key revoke ACCOUNT ID": runner`)
	fails("explain --access-key viewer GetObject team/a"+ben, "no valid S3 key")

	export["users.json"] = `{"viewer":{"secretKey":"not-a-secret","status":"enabled"}}`
	export["svcaccts.json"] = `{"cron":{"parent":"viewer","secretKey":"not-a-secret","status":"on"}}`
	r.says(importKeys + export.write(r.t) + " --yes")
	r.remarks("key revoke ben@team.example viewer"+operator, "also revoked the service accounts of viewer: cron\n")
	r.remarks("key revoke runner"+ben, "stay in effect in: team (members)")

	// The export from before a leak neither brings the secret back nor stops its replacement.
	export["svcaccts.json"] = "{}"
	beforeLeak := export.write(r.t)
	export["users.json"] = `{"viewer":{"secretKey":"another-non-secret","status":"enabled"}}`
	r.says(importKeys + export.write(r.t) + " --yes")
	fails(importKeys+beforeLeak+" --yes", "revoked or replaced")
	r.says("explain --access-key viewer GetObject team/a"+ben, "allowed")

	// So does a rotation.
	r.says("key rotate ben@team.example viewer"+operator, "viewer ")
	fails(importKeys+export.write(r.t)+" --yes", "revoked or replaced")
	r.says("explain --access-key viewer GetObject team/a"+ben, "allowed")
	fails("key rotate ben@team.example ben"+operator, "No import has created")
	fails("key rotate ben@team.example runner"+operator, "has no key")
}
