# The demo applies this file, as `hyperverge apply` does. `history.rs` adds a monitor for each service.

kind: Secret
name: SHOP_TOKEN
hosts: ["${TARGET}"]
value: "${TOKEN}"
---
kind: Monitor
name: orders-api
target: "${TARGET}/api/orders"
interval: 10s
labels: { team: orders }
http:
  auth: { bearer: "{{secret.SHOP_TOKEN}}" }
warn:
  schema: { type: object, required: [waiting], properties: { waiting: { type: integer } } }
assert: ["response.json().waiting < 100"]
measure: { waiting: "response.json().waiting" }
---
kind: Monitor
name: shop-domain
type: domain
target: example.com
domain: { server: "${TARGET}/rdap/", warn_days: 14 }
---
kind: Monitor
name: purchase
type: flow
target: "${TARGET}"
interval: 15s
labels: { team: orders }
http:
  auth: { bearer: "{{secret.SHOP_TOKEN}}" }
flow:
  steps:
    - { name: fill a basket, method: POST, path: /api/baskets, status: "201", take: { basket: "response.json().id" } }
    - { name: order, method: POST, path: "/api/baskets/{{basket}}/order", assert: ["response.json().is_paid"] }
    - { name: remove the basket, method: DELETE, path: "/api/baskets/{{basket}}", cleanup: true }
---
kind: MaintenanceWindow
name: Weekly database upgrade
matchers: { monitors: [invoices] }
starts_at: "2026-02-01T02:00:00Z"
ends_at: "2026-02-01T03:00:00Z"
repeats: { "on": [sunday], time_zone: UTC }
---
kind: StatusPage
name: shop
title: Example Shop (demo)
published: true
colour: "#4f46e5"
logo: PHN2ZyB4bWxucz0iaHR0cDovL3d3dy53My5vcmcvMjAwMC9zdmciIHZpZXdCb3g9IjAgMCA0MCA0MCI+PHJlY3Qgd2lkdGg9IjQwIiBoZWlnaHQ9IjQwIiByeD0iOSIgZmlsbD0iIzRmNDZlNSIvPjxwYXRoIGQ9Ik0xMSAxNmgxOGwtMiAxNEgxM3ptNSAwYTQgNiAwIDAgMSA4IDAiIGZpbGw9Im5vbmUiIHN0cm9rZT0iI2ZmZiIgc3Ryb2tlLXdpZHRoPSIyLjYiIHN0cm9rZS1saW5lam9pbj0icm91bmQiLz48L3N2Zz4=
links: [{ title: Support, url: "https://example.com/support" }]
maintenance: named
response_times:
  - { region: eu-west, label: Europe }
  - { region: us-east, label: North America }
  - { region: ap-south, label: Asia }
groups:
  - name: Shop
    parts:
      - { name: Catalogue, monitors: [product-pages, search, image-cache] }
      - { name: Checkout, monitors: [basket, checkout] }
      - { name: Accounts, monitors: [login, profile] }
  - name: Payments
    parts:
      - { name: Card payments, monitors: [payments-api, card-tokens] }
      - { name: Invoices, monitors: [invoices] }
---
kind: Objective
name: checkout-up
title: Customers can check out
monitors: [checkout]
target: 99.5
notify: [team-chat]
---
kind: Objective
name: payments-up
title: Payments availability
monitors: [payments-api]
target: 99.9
notify: [team-chat]
---
kind: Objective
name: login-up
title: Customers can sign in
monitors: [login]
target: 99.95
window: 90d
notify: [team-chat]
---
kind: Objective
name: search-fast
title: Search response time
monitors: [search]
target: 99
latency: 500ms
window: 7d
notify: [team-chat]
---
kind: ReportSchedule
name: monthly
title: Monthly uptime report (demo)
to: [management@example.com]
every: month
group_by: team
---
kind: Channel
name: fallback-pager
type: webhook
config: { url: "${WEBHOOKS}/pager" }
default: false
fallback: { regions: [us-east], after: 30s, all_monitors: true }
