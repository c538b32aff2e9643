//! Tests that the console's files are served with the right content types and comply with the
//! content security policy. If the console isn't built, the page must explain how to build it.

use hyperverge_test_fixtures::app::App;

#[tokio::test]
async fn the_console_and_all_it_names_are_served() {
    let app = App::new().await.with_console(hyperverge_control_plane::app::CONSOLE);
    assert_eq!(app.get("/", "").await.expect(303).headers["location"], "/ui/");
    for path in ["/ui/", "/ui/monitors/new"] {
        let page = app.get(path, "").await.expect(200);
        assert_eq!(page.headers["content-type"], "text/html; charset=utf-8");
        let policy = page.headers["content-security-policy"].to_str().unwrap();
        assert!(policy.contains("script-src 'self'") && policy.contains("font-src 'self'"));
        for forbidden in ["<style", "style=", "javascript:", " onclick", "http://", "https://"] {
            assert!(!page.text.contains(forbidden), "{forbidden}");
        }

        let files: Vec<&str> =
            page.text.split('"').filter(|part| part.starts_with("/assets/")).collect();
        assert!(!files.is_empty() || page.text.contains("make console"), "{}", page.text);
        for file in files {
            let answer = app.get(file, "").await.expect(200);
            assert!(answer.headers["cache-control"].to_str().unwrap().contains("immutable"));
        }
    }

    app.get("/assets/main.rs", "").await.expect(404);
    app.get("/assets/..%2findex.html", "").await.expect(404);
}
